/** Pausing clients before a required transfer of leadership, on real nodes. */
import { expect, it } from 'vitest';
import { startCluster, STEADY } from '../client/node.fixture.js';
import { holdClients } from './hold-clients.js';

const write = (client, deadlineMs) =>
  client.transaction((tx) => tx.exec('INSERT INTO t VALUES (1)'), { deadlineMs });

it('blocks the writers of other members, although a read outlasts the wait', async () => {
  await using cluster = await startCluster(1);
  const [own, other] = [cluster.client(), cluster.client()];
  await own.exec('CREATE TABLE t (n)');
  const reader = await own.acquire();
  await reader.begin('deferred');
  await reader.query('SELECT n FROM t');

  const resume = await holdClients([own], new AbortController().signal);
  await expect(write(other, 1_000)).rejects.toMatchObject({ code: 'TIMEOUT' });
  await resume();

  await write(other, 30_000);
  expect((await other.query('SELECT n FROM t')).rows).toEqual([[1]]);
  await reader.release();
});

it('blocks the writers of other members, although its connections ended with the previous leader', async () => {
  await using cluster = await startCluster(3, STEADY);
  const [own, other] = [cluster.client(), cluster.client()];
  await own.exec('CREATE TABLE t (n)');
  await cluster.stopLeader();
  await write(other, 30_000);
  await expect.poll(() => own.stats.idleConnections).toBe(0);

  const resume = await holdClients([own], new AbortController().signal);
  await expect(write(other, 1_000)).rejects.toMatchObject({ code: 'TIMEOUT' });
  await resume();

  await write(other, 30_000);
  expect((await own.query('SELECT n FROM t')).rows).toEqual([[1], [1]]);
});

it('does not open a database that its client has never used', async () => {
  await using cluster = await startCluster(1);
  const unused = cluster.client();

  const resume = await holdClients([unused], new AbortController().signal);
  await resume();

  expect(unused.stats).toMatchObject({ idleConnections: 0, usedConnections: 0 });
});
