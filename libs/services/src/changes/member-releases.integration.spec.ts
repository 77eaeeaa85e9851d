/** Reconcilers in a rolling upgrade that changes their result. */
import { expand } from '@microcluster/nest';
import { expect, it } from 'vitest';
import { of } from '../services.fixture.js';
import {
  Device,
  insertDevices,
  provider,
  startReleases,
  statements,
  withDevices,
} from './changes.fixture.js';
import { ChangeFeed, Reconcile } from './index.js';
import { MemberReleases, OFFLINE_GRACE_MS } from './member-releases.js';

const ROWS = 12;

async function startWithRows(options = {}) {
  const [outside, runs] = [new Map(), []];
  const release = (label, more = { version: `${label}.0.0` }) => ({
    providers: [provider(Reconcile(Device), ({ key }) => runs.push(outside.set(key.id, label)))],
    ...more,
  });
  const { cluster, restart, first } = await startReleases(release(1), options);
  /** Waits for the reconciler, and returns the releases whose results are outside, and the runs since the last call. */
  const settle = async (member) => {
    const result = await member.get(ChangeFeed).waitForReconcilers(Device, { timeoutMs: 60_000 });
    expect(result).toEqual({ failed: [], timedOut: false });
    return { results: [...new Set(outside.values())], runs: runs.splice(0).length };
  };
  await settle(first);
  await first.sql(insertDevices(1, ROWS));
  expect(await settle(first)).toEqual({ results: [1], runs: ROWS });
  return { cluster, restart, release, settle };
}

it('runs for all rows once when the last member has a new release, and after a rollback', async () => {
  const { restart, release, settle } = await startWithRows();
  for (const [from, to] of [
    [1, 2],
    [2, 1],
  ]) {
    for (const number of [1, 2])
      expect(await settle(await restart(number, release(to)))).toEqual({
        results: [from],
        runs: 0,
      });
    expect(await settle(await restart(3, release(to)))).toEqual({ results: [to], runs: ROWS });
  }
  expect(await settle(await restart(1, release(1)))).toEqual({ results: [1], runs: 0 });
}, 180_000);

it('runs for all rows after the rollback of a single member, and for a release with the same version', async () => {
  const { restart, release, settle } = await startWithRows({ members: 2 });
  const upgraded = await restart(1, release(2));
  await upgraded.sql(`UPDATE devices SET status = 'changed'`);
  await settle(upgraded);
  expect(await settle(await restart(1, release(1)))).toEqual({ results: [1], runs: ROWS });

  const next = release(3, { later: [expand(statements('ALTER TABLE devices ADD COLUMN vlan'))] });
  await settle(await restart(1, next));
  expect(await settle(await restart(2, next))).toEqual({ results: [3], runs: ROWS });
}, 180_000);

it('does not run for a member that joins with the same release', async () => {
  let runs = 0;
  const providers = [provider(Reconcile(Device), () => (runs += 1))];
  const { cluster, first } = await startReleases(
    { providers, ...withDevices(ROWS) },
    { members: 2, form: false },
  );
  await cluster.bootstrap(1);
  await first.get(ChangeFeed).waitForReconcilers(Device);

  await cluster.join(2);

  await cluster.member(2).get(ChangeFeed).waitForReconcilers(Device);
  expect(runs).toBe(ROWS);
}, 120_000);

it('stops waiting for a member that stays offline, and runs again when it is removed', async () => {
  const { cluster, restart, release, settle } = await startWithRows();
  for (const number of [1, 2]) await restart(number, release(2));
  await cluster.stop(3);
  const leader = of(await cluster.leader());
  expect(await settle(leader)).toEqual({ results: [1], runs: 0 });

  leader.get(MemberReleases).offlineSince -= OFFLINE_GRACE_MS;
  expect(await settle(leader)).toEqual({ results: [2], runs: ROWS });

  await cluster.member(1).client.removeMember('n3', { force: true });
  expect(await settle(of(cluster.member(1)))).toEqual({ results: [2], runs: ROWS });
}, 180_000);
