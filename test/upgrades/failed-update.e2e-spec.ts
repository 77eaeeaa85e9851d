/**
 * A release whose migration fails on the existing data, on one member and on all, and its rollback. Each test continues
 * from the state of the previous one.
 */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { z } from 'zod';
import type { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { entriesOf } from './client.js';
import {
  begin,
  exchange,
  failed,
  form,
  MEMBERS,
  online,
  prepare,
  restartAs,
  statusesAt,
  tryUpdates,
  updatesAt,
} from './releases.js';

const TIMEOUT_MS = 120_000;
const OLD = { RELEASE: '1' };
const NEW = { RELEASE: '2', UNIQUE_UPDATE: '2' };
const REASON =
  /Failed to apply update 2: .*UNIQUE constraint failed: .*addColumn2.*nothing was changed/;

const findings = z.array(z.object({ severity: z.string(), repair: z.string() }));

let cluster: DaemonCluster;
let members: readonly Daemon[];
/** All but the first. */
let others: readonly Daemon[];
let first: Daemon;
let last: Daemon;

beforeAll(async () => {
  cluster = await prepare(MEMBERS, OLD.RELEASE);
  ({ members } = cluster);
  others = members.slice(1);
  [first, last] = [cluster.member(1), cluster.member(MEMBERS)];
  await form(members);
  for (const name of ['Anna', 'anna']) await add(first, name);
});
afterAll(() => cluster.close());

async function add(member: Daemon, name: string): Promise<void> {
  const response = await member.request('POST', '/1.0/entries', { name });
  if (response.status !== 200) throw new Error(response.error);
}

/** Installs the release on a member. It exits once, and is restarted as a service manager would. */
async function install(member: Daemon): Promise<void> {
  await restartAs(member, NEW);
  expect(await failed(member)).toMatch(REASON);
  await startWithFailedUpdate(member);
}

async function startWithFailedUpdate(member: Daemon): Promise<void> {
  begin(member, NEW);
  await eventually(`${member.name} to wait until the update is possible`, TIMEOUT_MS, async () => {
    const response = await member.request('GET', '/1.0/entries');
    expect({ status: response.status, error: response.error }).toEqual({
      status: 503,
      error:
        "Database is waiting for an upgrade: update 2 cannot be applied; see this member's log for the reason",
    });
  });
}

/** Rolls all members back to the previous release, adds an entry, and returns each member's entries. */
async function goBack(next: string): Promise<string[][]> {
  await exchange(members, OLD);
  await Promise.all(members.map(online));
  await add(last, next);
  return Promise.all(members.map(entriesOf));
}

/** The doctor's findings on a member. */
async function findingsAt(member: Daemon): Promise<z.infer<typeof findings>> {
  return findings.parse(JSON.parse((await member.tryControl('doctor', '-f', 'json')).out));
}

it('is detected by a dry run before any member restarts', async () => {
  expect(await tryUpdates(first, NEW)).toMatchObject({
    code: 1,
    err: expect.stringMatching(REASON),
  });
  expect((await tryUpdates(first, OLD)).out).toBe('No migrations are pending for this release\n');
});

it(
  "on one member is repaired by the doctor's only instruction",
  async () => {
    const rollBack = {
      severity: 'critical',
      repair: expect.stringMatching(
        `^Roll back: install the previous release on ${last.name}, and restart its daemon. Do not upgrade `,
      ),
    };
    await restartAs(last, NEW);
    expect(await failed(last)).toMatch(REASON);
    expect((await findingsAt(last))[0]).toEqual(rollBack);

    await startWithFailedUpdate(last);
    for (const member of [first, last]) expect(await findingsAt(member)).toEqual([rollBack]);
    expect(await statusesAt(last)).toEqual(
      Object.fromEntries(
        members.map(({ name }) => [name, name === last.name ? 'UPGRADE FAILED' : 'ONLINE']),
      ),
    );

    await restartAs(last, OLD);
    await online(last);
    await expect.poll(() => findingsAt(first)).toEqual([]);
    await add(last, 'after the rollback');
  },
  TIMEOUT_MS,
);

it(
  'fails the start of each upgraded member, and leaves the last old member with a quorum',
  async () => {
    for (const [at, member] of others.entries()) {
      await install(member);
      await add(first, `meanwhile ${at}`);
    }
    expect((await first.tryControl('doctor')).out).toContain(
      'Roll back: install the previous release',
    );
  },
  TIMEOUT_MS * MEMBERS,
);

it(
  'lets all members roll back to the previous release',
  async () => {
    const before = await entriesOf(first);
    await install(first);
    const after = [...before, 'after the trial'];
    expect(await goBack('after the trial')).toEqual(members.map(() => after));
    expect(await updatesAt(first)).toEqual(['1', 1]);
  },
  2 * TIMEOUT_MS,
);

it(
  'lets them roll back even without a dry run, after all have announced the new version',
  async () => {
    const before = await entriesOf(first);
    await exchange(members, { ...NEW, UPDATE_TRIAL: '0' });
    await eventually('the update to fail', TIMEOUT_MS, async () => {
      const logs = await Promise.all(members.map((member) => member.log()));
      expect(logs.join('\n')).toMatch(REASON);
    });
    const after = [...before, 'after the failure'];
    expect(await goBack('after the failure')).toEqual(members.map(() => after));
    expect(await updatesAt(first)).toEqual(['1', 1]);
  },
  2 * TIMEOUT_MS,
);

it(
  'is applied as soon as the data allows it',
  async () => {
    for (const member of others) await install(member);
    await first.control('sql', "DELETE FROM entries WHERE name = 'anna'");
    expect((await tryUpdates(first, NEW)).out).toContain('can be applied: 2.');
    await restartAs(first, NEW);
    await Promise.all(members.map(online));
    expect(await updatesAt(last)).toEqual(['1,2', 2]);
    await add(last, 'ANNA');
    expect(await entriesOf(first)).not.toContain('ANNA');
  },
  TIMEOUT_MS * MEMBERS,
);
