/** Pausing clients before a required transfer of leadership, on a real node. */
import { expect, it } from 'vitest';
import { startCluster } from '../client/node.fixture.js';
import { holdClients } from './hold-clients.js';

it('blocks the writers of other members, although a read outlasts the wait', async () => {
  await using cluster = await startCluster(1);
  const [own, other] = [cluster.client(), cluster.client()];
  await own.exec('CREATE TABLE t (n)');
  const reader = await own.acquire();
  await reader.begin('deferred');
  await reader.query('SELECT n FROM t');
  const write = (deadlineMs) =>
    other.transaction((tx) => tx.exec('INSERT INTO t VALUES (1)'), { deadlineMs });

  const resume = await holdClients([own], new AbortController().signal);
  await expect(write(1_000)).rejects.toMatchObject({ code: 'TIMEOUT' });
  await resume();

  await write(30_000);
  expect((await other.query('SELECT n FROM t')).rows).toEqual([[1]]);
  await reader.release();
});
