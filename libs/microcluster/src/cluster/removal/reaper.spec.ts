/** Tests the removal of failed joins (reaping) on the real tables, with suspects that change during a check. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { MicroclusterClientError } from '../../errors/client-error.js';
import { addPending, at, openTables, type FixtureTables } from '../records/tables.fixture.js';
import { leaderOf } from './leader.fixture.js';
import { Reaper } from './reaper.js';

const HOUR = 3_600_000;
const MINUTE = 60_000;

let database: FixtureTables;

beforeEach(async () => {
  database = await openTables();
  await addPending(database.tables, 1, 'cert-1');
  await addPending(database.tables, 2, 'cert-2');
});
afterEach(() => database.close());

/**
 * Runs one check, and then one more after each of `pauses`. By default, `checks` more follow after an hour. `probe`
 * stands in for `c2`.
 *
 * @returns the certificates of the remaining members
 */
async function reap(
  probe: () => Promise<never>,
  checks = 1,
  pauses: readonly number[] = Array.from({ length: checks }, (_, at) => (at === 0 ? HOUR : 0)),
  heartbeatIntervalMs = 10_000,
): Promise<readonly string[]> {
  let now = 0;
  const peers = {
    with: probe,
    callEach: async () => [],
    others: () => [],
  };
  const leader = leaderOf(database, { hosts: [1], peers, hooks: { run: async () => undefined } });
  const args = { ...leader.args, heartbeatIntervalMs };
  const reaper = new Reaper({ ...leader, args, now: () => now });
  const round = { isLeader: true, leader: at(1), members: leader.nodes };
  const { signal } = new AbortController();
  await reaper.check(round, signal);
  for (const pause of pauses) {
    now += pause;
    await reaper.check(round, signal);
  }
  return (await database.tables.members.list()).map(({ certificate }) => certificate);
}

const unreachable = async (): Promise<never> => {
  throw MicroclusterClientError.local('UNREACHABLE', 'connection refused');
};
const silence = async (): Promise<never> => {
  throw MicroclusterClientError.local('TIMEOUT', 'timed out');
};

it('removes a joiner that has died', async () => {
  expect(await reap(unreachable)).toEqual(['cert-1']);
});

it('gives a joiner a minute to restart, even with a short heartbeat interval', async () => {
  expect(await reap(unreachable, 1, [MINUTE - 1], 500)).toEqual(['cert-1', 'cert-2']);
  expect(await reap(unreachable, 1, [MINUTE], 500)).toEqual(['cert-1']);
});

it('removes an unresponsive joiner only after three consecutive timeouts', async () => {
  expect(await reap(silence, 2)).toEqual(['cert-1', 'cert-2']);
  expect(await reap(silence, 3)).toEqual(['cert-1']);
});

it('restarts the grace period of a joiner that was alive recently', async () => {
  let calls = 0;
  const restarting = async () => {
    calls += 1;
    if (calls > 2) return unreachable();
    throw MicroclusterClientError.replied(503, 'Database is not yet initialized');
  };
  expect(await reap(restarting, 2, [MINUTE - 1, 1])).toEqual(['cert-1', 'cert-2']);
  expect(await reap(unreachable, 2, [MINUTE - 1, 1])).toEqual(['cert-1']);
});

it('keeps a joiner that rejoined under the same name during the probe', async () => {
  const rejoin = async () => {
    await database.tables.members.remove('c2');
    await addPending(database.tables, 2, 'cert-2-new');
    return unreachable();
  };
  expect(await reap(rejoin)).toEqual(['cert-1', 'cert-2-new']);
});
