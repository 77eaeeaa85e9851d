/** A client whose pool has more reads than it can serve. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { dialTcp } from '../transport/dial.js';
import { startCluster, type TestCluster } from './node.fixture.js';

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await startCluster(1);
  await cluster.client().exec('CREATE TABLE t (a)');
});
afterAll(() => cluster[Symbol.asyncDispose]());

it('serves reads with priority while the others hold all connections', async () => {
  const client = cluster.client({ poolSize: 1 });
  const lease = await client.acquire();
  const waiting = client.acquire();

  const urgent = await client.acquire({ priority: true });

  expect((await urgent.query('SELECT 2')).rows).toEqual([[2]]);
  expect(client.stats.waitingForConnection).toBe(1);

  await Promise.all([lease.release(), urgent.release()]);
  await (await waiting).release();
});

it('keeps a connection for writers while the reads cannot open new ones', async () => {
  let isAccepting = true;
  const dial = (address, signal) =>
    isAccepting ? dialTcp(address, signal) : Promise.reject(new Error('The leader is too busy'));
  const client = cluster.client({ poolSize: 1, dial });
  const [lease, spare] = [await client.acquire(), await client.acquire({ priority: true })];
  await spare.release();
  isAccepting = false;
  const stop = new AbortController();
  const waiting = [1, 2].map(() => client.acquire({ signal: stop.signal }).catch(() => undefined));

  // This closes the lease's connection, as a read that times out does.
  await lease.release(new Error('Timed out'));

  expect(client.stats).toMatchObject({ idleConnections: 1, waitingForConnection: 1 });
  expect((await client.exec('INSERT INTO t VALUES (1)')).rowsAffected).toBe(1);
  stop.abort();
  await Promise.all(waiting);
});
