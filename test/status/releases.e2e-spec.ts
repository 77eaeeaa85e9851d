/** Follows one cluster through the states of upgrades. Each test continues where the previous one ended. */
/* oxlint-disable vitest/expect-expect -- expectState() has the assertions. */
import { Microcluster } from '@microcluster/nest/client';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { testProgram } from '../support/programs.js';
import { begin, form, online, restartAs } from '../upgrades/releases.js';

const TIMEOUT_MS = 60_000;
let cluster: DaemonCluster;
let c1: Daemon, c2: Daemon, c3: Daemon;

beforeAll(async () => {
  cluster = await DaemonCluster.prepare(3, {
    program: testProgram('test/status/marked-application'),
  });
  [c1, c2, c3] = cluster.members;
  await form(cluster.members);
});
afterAll(() => cluster[Symbol.asyncDispose]());

const diagnose = (member: Daemon) => new Microcluster(member.stateDir).diagnose();

/** Replaces members as a StatefulSet does, and runs the doctor meanwhile. */
async function roll(members: Daemon[], release: Record<string, string>): Promise<void> {
  for (const member of members) {
    await restartAs(member, release);
    const findings = [];
    await eventually(`${member.name} to pass rolloutz`, TIMEOUT_MS, async () => {
      findings.push(...(await diagnose(member === c1 ? c2 : c1)).findings);
      expect((await member.request('GET', '/core/1.0/rolloutz')).status).toBe(200);
    });
    expect(findings.filter(({ severity }) => severity === 'critical')).toEqual([]);
  }
}

/** Expects the same description from the overview, the doctor and `rolloutz` of every running member. */
async function expectState(state: string, severities: string[], ...texts: string[]): Promise<void> {
  for (const member of cluster.members.filter((candidate) => candidate.isRunning())) {
    await eventually(`${member.name} to report ${state}`, TIMEOUT_MS, async () => {
      const { releases } = (await member.request('GET', '/core/1.0/overview')).metadata;
      expect(releases.state).toBe(state);
      const diagnosis = await diagnose(member);
      expect(diagnosis.releases).toEqual(releases);
      const findings = diagnosis.findings.filter(({ check }) =>
        ['versions', 'schema'].includes(check),
      );
      expect(findings).toMatchObject(severities.map((severity) => ({ severity })));
      const probe = await member.request('GET', '/core/1.0/rolloutz');
      expect(probe.status).toBe(200);
      for (const text of texts) expect(probe.metadata.checks.at(-1).reason).toContain(text);
    });
  }
}

it('reports a column that another member has dropped, until it is back', async () => {
  await expectState('current', [], 'Rollback: No earlier version is on record');
  await c1.control('sql', 'ALTER TABLE notes DROP text');
  expect((await diagnose(c2)).findings).toContainEqual(
    expect.objectContaining({
      problem: 'The table "notes" lacks the column "text" of the entity Note (on c1, c2 and c3)',
    }),
  );
  await c1.control('sql', 'ALTER TABLE notes ADD text');
  await expectState('current', []);
});

it('shows a marked API extension', async () => {
  await roll([c3], { EXTENSION: 'due_dates' });
  await expectState(
    'mixed',
    ['info'],
    'c1 and c2 (1.1.0, 1 migration, without the API extension "due_dates")',
    'Rollback: Possible to the previous release',
  );
});

it('names the leader', async () => {
  expect(await c2.control('status')).toContain(`\nLeader: ${(await cluster.leader()).name}\n`);
});

it('shows mixed releases', async () => {
  await roll([c3], { RELEASE: '2' });
  const line = 'Releases: c1 and c2 (1.1.0, 1 migration); c3 (2.1.0, 2 migrations)';
  await expectState('mixed', ['info'], line, 'Rollback: Possible to 1.1.0');
  expect(await c1.control('status')).toContain(line);
  expect(JSON.parse(await c3.control('status', '--format', 'json'))).toMatchObject({
    releases: {
      rollback_possible: true,
      schemas: [{ applied: 2, oldest_compatible: 1 }, { feature: 'tags' }],
    },
    upgrade: { members: [{ upgraded: false }, { upgraded: false }, { upgraded: true }] },
  });
});

it('finds no problem after the upgrade, while a rollback is possible', async () => {
  await roll([c2, c1], { RELEASE: '2' });
  await expectState('current', [], 'Pending: None. Rollback: Possible to 1.1.0');
  expect(await c1.control('doctor')).toContain('Nothing is wrong');
});

it('lets all members roll back onto the newer schema', async () => {
  await roll([c3], {});
  await expectState('mixed', ['info'], 'the newest is not on c3');
  await roll([c2, c1], {});
  await expectState(
    'rolled-back',
    ['info'],
    'a newer schema than all members (2 migrations)',
    'No earlier version',
  );
});

it("shows that a library's contract waits for old and offline members", async () => {
  const release = { RELEASE: '2', LIBRARY: '3' };
  await roll([c3, c2], release);
  await expectState(
    'mixed',
    ['info'],
    'waits for the upgrade of c1',
    'dropFlag of "tags" (contract)',
  );
  await c3.stop();
  await restartAs(c1, release);
  await expectState(
    'contract-pending',
    ['info'],
    'it waits for c3',
    'until the pending migrations run',
  );
  begin(c3, release);
  await online(c3);
  await expectState('current', [], 'Pending: None');
});

it('reports a failed contract on every member, until it succeeds', async () => {
  const release = { RELEASE: '3', LIBRARY: '3' };
  await c1.control('sql', 'CREATE INDEX by_flag ON notes (flag)');
  await roll([c3, c2, c1], release);
  await expectState(
    'contract-failed',
    ['warning'],
    'dropFlag (contract)',
    'Rollback: Possible to 2.3.0, until',
  );
  expect(JSON.stringify((await diagnose(c2)).findings)).toContain('by_flag');
  await c1.control('sql', 'DROP INDEX by_flag');
  await expectState('current', [], 'Rollback: Not possible, because 2.3.0 lacks a migration');
});

it('gives the reason for a waiting upgrade', async () => {
  await roll([c3], { RELEASE: '4', LIBRARY: '3' });
  await expectState(
    'waiting',
    ['warning', 'warning'],
    'wait for c1 and c2, because migration 4 is not marked',
    'renameDueDate (unmarked)',
  );
});

it('passes rolloutz with what the database records while another member hangs', async () => {
  c2.signal('SIGSTOP');
  try {
    await eventually('the local description', TIMEOUT_MS, async () => {
      const { status, metadata } = await c1.request('GET', '/core/1.0/rolloutz');
      expect(status).toBe(200);
      expect(metadata.checks.at(-1).reason).toContain(
        'c1 and c2 (3 migrations); c3 (4 migrations)',
      );
    });
  } finally {
    c2.signal('SIGCONT');
  }
});

it('describes a new member before its first heartbeat', async () => {
  const program = testProgram('test/status/marked-application');
  await using single = await DaemonCluster.form(1, { program, heartbeat: '1h' });
  const [member] = single.members;
  expect(await member.control('status')).toContain('Rollback: No earlier version is on record\n');
});

it('names the rollbacks that a single member can start with, the most recent first', async () => {
  await using single = await DaemonCluster.form(1, {
    program: testProgram('test/status/marked-application'),
  });
  const [member] = single.members;
  const rollbackAfter = async (release: Record<string, string>): Promise<string> => {
    await member.stop();
    Object.assign(member.nextEnvironment, release);
    await member.start();
    return /^Rollback: (.*)/m.exec(await member.control('status'))[1];
  };
  expect(await rollbackAfter({ RELEASE: '2' })).toBe('Possible to 1.1.0');
  expect(await rollbackAfter({ LIBRARY: '2' })).toBe('Possible to 2.1.0 and 1.1.0');
  expect(await rollbackAfter({ RELEASE: '1', LIBRARY: '1' })).toBe(
    'No earlier version is on record',
  );
  expect(await rollbackAfter({ RELEASE: '4' })).toMatch(/^Not possible, because 1.1.0 lacks/);
  await expect(rollbackAfter({ RELEASE: '1' })).rejects.toThrow('exited with code 1');
});
