/**
 * Kills a daemon with SIGKILL during a bootstrap or a join, and checks that the operation can be retried after a
 * restart. `test/failpoints` covers all failpoints of both in one process.
 *
 * Also kills a daemon during startup, and while it wipes the state of a cluster that removed it. The next start must
 * complete the operation. `ALL_FAILPOINTS=1` tests every failpoint of these two.
 */
import { readdir, writeFile } from 'node:fs/promises';
import { FAILPOINTS_BY_OPERATION, type Failpoint } from '@microcluster/nest/testing-seam';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { pointsOf } from '../failpoints/points.js';
import { isUninitialized } from '../membership/records.js';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { testProgram } from '../support/programs.js';
import { overSocket } from '../../scripts/demo/requests.mjs';

/** A `microd` that kills itself at a given failpoint. */
const program = testProgram('test/failpoints/microd');

const { reset, restart } = FAILPOINTS_BY_OPERATION;
const IN_BOOTSTRAP: readonly Failpoint[] = [
  'bootstrap:trust-stored',
  'bootstrap:database-opened',
  'bootstrap:note-removed',
];
const IN_JOIN: readonly Failpoint[] = ['join:admitted', 'join:announced', 'join:note-removed'];

describe('a bootstrap that is killed', () => {
  it.concurrent.each(IN_BOOTSTRAP)('at %s can be retried', async (point) => {
    await using cluster = await DaemonCluster.prepare(1, { program });
    const member = cluster.member(1);
    await member.start();
    await initializeAndKill(member, { bootstrap: true }, point);
    await member.start();
    await completeOnce(member, async () => {
      await member.control('init', member.name, member.address, '--bootstrap');
    });
    await cluster.settled();
    expect(await trusted(member)).toEqual([member.name]);
  });
});

describe('with a running member', () => {
  let cluster: DaemonCluster;

  beforeAll(async () => {
    cluster = await DaemonCluster.prepare(IN_JOIN.length + 1, { program });
    await Promise.all(cluster.members.map((member) => member.start()));
    const first = cluster.member(1);
    await first.control('init', first.name, first.address, '--bootstrap');
  });
  afterAll(() => cluster.close());

  async function joinRemaining(): Promise<void> {
    const rows = await cluster.table();
    const uninitialized = cluster.members.filter(
      ({ name }) => !rows.some((row) => row.name === name),
    );
    for (const joiner of uninitialized) await cluster.join(joiner);
  }

  describe('a join that is killed', () => {
    it.each(IN_JOIN.map((point, at) => [point, at + 2] as const))(
      'at %s can be retried with the same token',
      async (point, number) => {
        const joiner = cluster.member(number);
        const token = (await cluster.member(1).control('tokens', 'add', joiner.name)).trim();
        await initializeAndKill(joiner, { join_token: token }, point);
        await joiner.start();
        await completeOnce(joiner, async () => {
          await joiner.joinByCommand(token);
        });
        const rows = await cluster.table(joiner);
        expect(rows.map(({ name }) => name)).toContain(joiner.name);
        expect(await trusted(joiner)).toEqual(rows.map(({ name }) => name));
      },
    );

    it('leaves no stale member record', async () => {
      await cluster.until('every member to be online with a role', (rows) =>
        rows.every(({ role, status }) => status === 'ONLINE' && role !== 'PENDING' && role !== ''),
      );
      const first = cluster.member(1);
      const rows = await cluster.table();
      expect(rows.map(({ name }) => name)).toEqual(cluster.members.map(({ name }) => name));
      const nodes = await first.file('database/cluster.yaml');
      expect(nodes.match(/Address:/g)).toHaveLength(cluster.members.length);
    });
  });

  describe('a startup that is killed', () => {
    beforeAll(joinRemaining);

    it.each(pointsOf(restart, 'restart:database-opened'))(
      'at %s is completed by the next startup',
      async (point) => {
        const member = cluster.member(cluster.members.length);
        await member.kill();
        await startAndKill(member, point);
        await member.start();
        const rows = await cluster.table(member);
        expect(rows.map(({ name }) => name)).toEqual(cluster.members.map(({ name }) => name));
        expect(await trusted(member)).toEqual(rows.map(({ name }) => name));
      },
    );
  });

  describe('a member that was removed while it was offline', () => {
    beforeAll(joinRemaining);

    it.each(pointsOf(reset, 'reset:wiped'))(
      'and is killed at %s during startup is uninitialized after a restart, and can rejoin',
      async (point) => {
        const [first, removed] = [cluster.member(1), cluster.member(IN_JOIN.length + 1)];
        await removed.kill();
        await first.control('cluster', 'remove', removed.name, '--force', '--yes');
        await startAndKill(removed, point);
        await removed.start();
        await isUninitialized(removed);
        // If the member was killed before its first heartbeat, its token has been restored.
        await first.tryControl('tokens', 'revoke', removed.name);
        await cluster.join(removed);
        const rows = await cluster.table(removed);
        expect(rows.map(({ name }) => name)).toEqual(cluster.members.map(({ name }) => name));
      },
    );
  });
});

/** Sends the request that makes the daemon kill itself at the failpoint. */
async function initializeAndKill(
  member: Daemon,
  request: { bootstrap: true } | { join_token: string },
  point: Failpoint,
): Promise<void> {
  const { name, address, socketPath, stateDir } = member;
  await writeFile(`${stateDir}.failpoint`, point);
  const responded = overSocket(socketPath, 'POST', '/core/control', { name, address, ...request });
  responded.catch(() => undefined); // the daemon dies before it responds
  await killed(member);
  await responded.catch(() => undefined);
}

/** Starts the daemon, which kills itself at the failpoint. */
async function startAndKill(member: Daemon, point: Failpoint): Promise<void> {
  await writeFile(`${member.stateDir}.failpoint`, point);
  member.spawn();
  await killed(member);
}

async function killed(member: Daemon): Promise<void> {
  expect(await member.exit()).toEqual({ code: null, signal: 'SIGKILL' });
  await member.gone();
}

/** Retries the initialization, unless it completed before the kill. */
async function completeOnce(member: Daemon, initialize: () => Promise<void>): Promise<void> {
  const response = await member.request('GET', '/core/1.0/cluster');
  if (response.status === 200) return;
  expect(response.error).toBe('Database is not yet initialized');
  await initialize();
}

async function trusted(member: Daemon): Promise<string[]> {
  const files = await readdir(`${member.stateDir}/truststore`);
  return files
    .filter((file) => file.endsWith('.yaml'))
    .map((file) => file.replace('.yaml', ''))
    .sort();
}
