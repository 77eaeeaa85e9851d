/** Tests the stand-by of a cluster of two: it has a copy, and the voter never depends on it. */
import { describe, expect, it } from 'vitest';
import { timeLimit } from '../time-limit.js';
import { rolesOf, TestCluster } from './app.fixture.js';

const SETTLE_MS = 15_000;

it('keeps a spare if no stand-by is wanted', async () => {
  await using cluster = await TestCluster.of(2, { standBys: 0 });
  const [first, second] = cluster.members;
  expect(await rolesOf(cluster, first.app)).toEqual(['voter', 'spare']);

  await first.app.assign(second.app.id, 'stand-by');

  await expect
    .poll(() => rolesOf(cluster, first.app), { timeout: SETTLE_MS })
    .toEqual(['voter', 'spare']);
});

it.each(['running', 'dead'])('keeps a copy after a %s third member is removed', async (state) => {
  await using cluster = await TestCluster.of(3);
  const [first, , third] = cluster.members;
  if (state === 'dead') await third.app.close();

  await first.app.remove(third.app.id);

  await expect
    .poll(() => rolesOf(cluster, first.app), { timeout: SETTLE_MS })
    .toEqual(['voter', 'stand-by', '-']);
});

it('makes the former voter a stand-by when it returns', async () => {
  await using cluster = await TestCluster.of(2);
  const [first, second] = cluster.members;
  await first.app.handover();

  await (await cluster.reopen(first)).app.ready(timeLimit(SETTLE_MS));

  expect(await rolesOf(cluster, second.app)).toEqual(['stand-by', 'voter']);
});

describe.each(['dead', 'stopped'])('with a %s stand-by', (state) => {
  async function withFault(test: (cluster: TestCluster) => Promise<void>): Promise<void> {
    await using cluster = await TestCluster.of(2);
    const { app, host } = cluster.members[1];
    if (state === 'dead') await app.close();
    else process.kill(host.pid, 'SIGSTOP');
    try {
      await test(cluster);
    } finally {
      if (state === 'stopped') process.kill(host.pid, 'SIGCONT');
    }
  }

  it('the voter writes more than the connection buffers, and removes it', () =>
    withFault(async (cluster) => {
      const [first, second] = cluster.members;
      const db = first.app.client('test', { deadlineMs: 5_000 });
      await db.exec('CREATE TABLE t (v BLOB)');
      for (let row = 0; row < 20; row++) await db.exec('INSERT INTO t VALUES (randomblob(1e6))');
      expect(await rolesOf(cluster, first.app)).toEqual(['voter', 'stand-by']);

      await first.app.remove(second.app.id);

      expect(await rolesOf(cluster, first.app)).toEqual(['voter', '-']);
    }));

  it('the voter gives it no vote, although it has the whole log', () =>
    withFault(async (cluster) => {
      const [first, second] = cluster.members;

      await expect(
        first.app.assign(second.app.id, 'voter', timeLimit(SETTLE_MS)),
      ).rejects.toMatchObject({ code: 'MEMBERSHIP' });
      await first.app.handover();

      await first.app.client('test', { deadlineMs: 5_000 }).exec('CREATE TABLE t (v)');
      expect(await rolesOf(cluster, first.app)).toEqual(['voter', 'stand-by']);
    }));
});
