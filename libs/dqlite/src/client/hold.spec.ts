/** Quiescing clients for a leadership transfer, on real nodes. */
import { afterEach, expect, it } from 'vitest';
import { dialTcp } from '../transport/dial.js';
import { LeaderConnector } from './index.js';
import { STEADY, startCluster, type TestCluster } from './node.fixture.js';

let cluster: TestCluster | undefined;
afterEach(async () => {
  await cluster?.[Symbol.asyncDispose]();
  cluster = undefined;
});

it('blocks the calls of one client, and the writes of all clients, until it is released', async () => {
  cluster = await startCluster(1);
  const [held, other] = [cluster.client(), cluster.client()];
  await held.exec('CREATE TABLE t (n)');
  const order: string[] = [];
  const note = (what: string) => () => void order.push(what);

  const resume = await held.hold({ deadlineMs: 60_000 });
  const waiting = [
    held.query('SELECT 1').then(note('a query')),
    held.exec('INSERT INTO t VALUES (1)').then(note('a write')),
    other.exec('INSERT INTO t VALUES (2)').then(note('a write of another member')),
  ];
  await other.query('SELECT n FROM t').then(note('a query of another member'));
  order.push('resume');
  await resume();
  await Promise.all(waiting);

  expect(order.slice(0, 2)).toEqual(['a query of another member', 'resume']);
  expect((await other.query('SELECT n FROM t ORDER BY n')).rows).toEqual([[1], [2]]);
});

it('waits for running calls, and unblocks the client if that times out', async () => {
  cluster = await startCluster(1);
  const client = cluster.client();
  await client.exec('CREATE TABLE t (n)');
  const lease = await client.acquire();
  await lease.begin();

  await expect(client.hold({ deadlineMs: 100 })).rejects.toMatchObject({ code: 'TIMEOUT' });
  await client.query('SELECT 1');
  const holding = client.hold({ deadlineMs: 60_000 });
  await lease.exec('INSERT INTO t VALUES (1)');
  await lease.commit();
  await lease.release();
  await (
    await holding
  )();

  expect((await client.query('SELECT n FROM t')).rows).toEqual([[1]]);
});

it('keeps transactions from failing during a leadership transfer', async () => {
  cluster = await startCluster(3, STEADY);
  const [held, other] = [cluster.client(), cluster.client()];
  await held.exec('CREATE TABLE t (n)');
  const connector = new LeaderConnector({ dial: dialTcp, servers: cluster.servers });
  const over = new AbortController();
  let written = 0;
  const write = async (): Promise<void> => {
    while (!over.signal.aborted) {
      await other.transaction((tx) => tx.exec('INSERT INTO t VALUES (1)'), { rerun: false });
      written += 1;
    }
  };

  const writing = write();
  for (let transfers = 0; transfers < 5; transfers += 1) {
    const leader = await connector.connect();
    const resume = await held.hold({ deadlineMs: 60_000 });
    await leader.transfer(0n).finally(() => leader.close());
    await resume();
  }
  over.abort();
  await writing;

  expect((await other.query('SELECT count(*) FROM t')).rows).toEqual([[written]]);
});
