/** A call succeeds only after a majority of the leader's current voters has reported its term. */
import { afterEach, describe, expect, it } from 'vitest';
import { isDqliteError } from '../../errors/index.js';
import { eventually } from '../../native/node.fixture.js';
import { dialTcp } from '../../transport/dial.js';
import { BEGIN_SHARED } from '../connection/write-queue.js';
import { startCluster, STEADY } from '../node.fixture.js';

const READ = 'SELECT n FROM t';
const SHORT = { deadlineMs: 300 };

let disposables = [];
afterEach(async () => {
  await Promise.all(disposables.map((it) => it[Symbol.asyncDispose]()));
  disposables = [];
});

/** The first node leads. `network` controls the client's connections to the others. */
async function start(size) {
  const cluster = await startCluster(size, STEADY);
  disposables.push(cluster);
  const [leader, ...followers] = cluster.nodes;
  const network = { streams: [], requests: 0, held: new Set(), unsent: undefined };
  const dial = async (address, signal) => {
    const stream = await dialTcp(address, signal);
    if (address === leader.info.address) return stream;
    network.streams.push({ address, stream });
    const { write, emit } = stream;
    stream.write = (...args) => {
      network.requests++;
      if (network.unsent === undefined) return write.apply(stream, args);
      network.unsent.push(() => write.apply(stream, args));
      return true;
    };
    stream.delayed = [];
    stream.emit = (...args) => {
      if (!['data', 'end', 'close'].includes(args[0]) || !network.held.has(address))
        return emit.apply(stream, args);
      stream.delayed.push(() => emit.apply(stream, args));
      return true;
    };
    return stream;
  };
  const client = cluster.client({ dial, servers: () => [leader.info], groupCommit: true });
  await client.exec('CREATE TABLE t (n UNIQUE)');
  await client.exec('INSERT INTO t VALUES (1)');
  await client.query(READ);
  const admin = await cluster.connect();
  disposables.push({ [Symbol.asyncDispose]: async () => admin.close() });
  admin.enablePositions();
  const lastIndex = () => admin.leader().then(() => admin.position.index);
  return { cluster, client, network, followers, admin, lastIndex };
}

const isUnconfirmed = (error) =>
  isDqliteError(error, 'TIMEOUT', 'NO_LEADER', 'NOT_LEADER', 'LEADERSHIP_LOST');

describe('with a quorum', () => {
  it.each([1, 3, 5])('calls that change nothing add no Raft entry on %i voters', async (size) => {
    const { client, lastIndex } = await start(size);
    const before = await lastIndex();

    expect((await client.query(READ)).rows).toEqual([[1]]);
    expect((await client.exec('DELETE FROM t WHERE n = 9')).rowsAffected).toBe(0);
    await expect(client.exec('INSERT INTO t VALUES (1)')).rejects.toThrow('UNIQUE');
    for await (const { row } of client.stream(READ)) expect(row).toEqual([1]);
    await client.transaction((lease) => lease.query(READ));
    await client.transaction((lease) => lease.query(READ), { mode: 'deferred' });
    await client.transaction((lease) => lease.query(READ), { consistency: 'linearizable' });

    expect(await lastIndex()).toBe(before);
  });

  it('committing writes and reads at the level `leader` ask no voter', async () => {
    const { client, network } = await start(3);
    const insert = (n) => ({ sql: 'INSERT INTO t VALUES (?)', parameters: [n] });
    await client.query(READ);
    network.requests = 0;

    await client.exec('INSERT INTO t VALUES (2)');
    await client.query('INSERT INTO t VALUES (3) RETURNING n');
    await client.batch([insert(4), insert(5)]);
    await client.transaction((lease) => lease.exec('INSERT INTO t VALUES (6)'));
    await client.transaction((it) => it.exec('INSERT INTO t VALUES (7)'), { sharedCommit: true });
    await expect(client.exec('INSERT OR FAIL INTO t VALUES (8), (1)')).rejects.toThrow('UNIQUE');
    await client.query(READ, [], { consistency: 'leader' });

    expect(network.requests).toBe(0);
    await client.query(READ);
    expect(network.requests).toBeGreaterThan(0);
  });

  it('concurrent reads share their requests', async () => {
    const { client, network } = await start(3);
    network.requests = 0;

    await Promise.all(Array.from({ length: 40 }, () => client.query(READ)));

    // A slow response makes the client connect to the second voter too.
    expect(network.requests).toBeLessThan(6);
  });

  it('reads continue beside a voter that does not respond, without a commit', async () => {
    const { client, network, lastIndex } = await start(3);
    const before = await lastIndex();
    network.held.add(network.streams[0].address);

    for (let i = 0; i < 5; i++) expect((await client.query(READ)).rows).toEqual([[1]]);

    expect(await lastIndex()).toBe(before);
  });

  it('a client that reaches only the leader confirms it with a commit', async () => {
    const { client, network, followers, lastIndex } = await start(3);
    const before = await lastIndex();
    for (const { info } of followers) network.held.add(info.address);

    for (let i = 0; i < 3; i++) expect((await client.query(READ)).rows).toEqual([[1]]);

    expect(await lastIndex()).toBe(before + 3);
  });

  it('that commit also succeeds in a database that exceeds its capacity', async () => {
    const { cluster, client, network, followers } = await start(3);
    await client.exec('INSERT INTO t VALUES (randomblob(3000000))');
    for (const { node } of cluster.nodes) node.storage.setCapacity(2 << 20);
    const update = () => client.exec('UPDATE t SET n = n + 1 WHERE typeof(n) = ?', ['integer']);
    await eventually('updates are rejected', () =>
      update().then(
        () => false,
        (error) => isDqliteError(error, 'DISK_FULL'),
      ),
    );
    for (const { info } of followers) network.held.add(info.address);

    expect((await client.query('SELECT count(*) FROM t')).rows).toEqual([[2]]);
  });

  it('a write that waits for its confirmation does not block other writers', async () => {
    const { client, network, followers } = await start(3);
    for (const { info } of followers) network.held.add(info.address);
    const order = [];

    await Promise.all([
      client.exec('DELETE FROM t WHERE n = 9').then(() => order.push('unchanged')),
      client.transaction((lease) => lease.query(READ)).then(() => order.push('unchanged')),
      client
        .transaction((it) => it.exec('INSERT INTO t VALUES (2)'))
        .then(() => order.push('write')),
    ]);

    expect(order).toEqual(['write', 'unchanged', 'unchanged']);
  });

  it('a statement that is issued together with BEGIN stays in the transaction', async () => {
    const { client } = await start(3);
    const lease = await client.acquire();

    await Promise.all([lease.begin(), lease.exec('INSERT INTO t VALUES (2)')]);
    await lease.rollback();
    await lease.release();

    expect((await client.query(READ)).rows).toEqual([[1]]);
  });

  it('a write that has changed nothing on a deposed leader runs again on the new one', async () => {
    const { cluster, client, network, followers, admin } = await start(3);
    // The leader's responses reach the client, but the voters get its requests only after the transfer.
    network.unsent = [];
    network.requests = 0;
    const deleting = client.exec('DELETE FROM t WHERE n = 2');
    await eventually('the client asks a voter', async () => network.requests > 0);

    await admin.transfer(followers[0].info.id);
    await cluster.client().exec('INSERT INTO t VALUES (2)');
    const { unsent } = network;
    network.unsent = undefined;
    for (const send of unsent) send();

    expect((await deleting).rowsAffected).toBe(1);
  });

  it('only the transaction that has written gets the flag of a shared commit', async () => {
    const { cluster } = await start(3);
    const [writer, reader] = await Promise.all([cluster.connect(), cluster.connect()]);
    for (const connection of [writer, reader]) {
      await connection.open('test');
      connection.enablePositions();
      await connection.identifyEngine({});
    }
    await writer.exec(BEGIN_SHARED);
    await writer.exec('INSERT INTO t VALUES (2)');
    const reading = reader.exec(BEGIN_SHARED).then(async () => {
      const { isProvisional } = reader.session.transaction.grant;
      await reader.exec('COMMIT');
      return isProvisional;
    });
    // The leader responds to this request after it has queued the other BEGIN.
    await eventually('the BEGIN is sent', async () => reader.isAwaitingResponse);
    await writer.query(READ);

    await writer.exec('COMMIT');

    expect(await reading).toBe(true);
    expect([writer.hasCommittedSince(0), reader.hasCommittedSince(0)]).toEqual([true, false]);
    for (const connection of [writer, reader]) connection.close();
  });
});

describe('without a quorum', () => {
  it('a delayed response confirms no later call', async () => {
    const { cluster, client, network, followers } = await start(3);
    for (const { info } of followers) network.held.add(info.address);
    const earlier = client.query(READ, [], { deadlineMs: 1000 }).catch(() => undefined);
    const delayed = () => network.streams.flatMap(({ stream }) => stream.delayed);
    await eventually('a voter has responded', async () => delayed().length > 0);
    await cluster.stopFollowers();

    const later = client.query(READ, [], SHORT);
    for (const deliver of delayed()) deliver();

    await expect(later).rejects.toSatisfy(isUnconfirmed);
    await earlier;
  });

  it('transactions return their connections while they wait', async () => {
    const { cluster, client } = await start(3);
    await cluster.stopFollowers();
    let used = 0;
    const read = (lease) => {
      used = Math.max(used, client.stats.usedConnections);
      return lease.query(READ);
    };

    const outcomes = await Promise.allSettled(
      Array.from({ length: 20 }, () => client.transaction(read, { deadlineMs: 1000 })),
    );

    expect(outcomes.filter(({ status }) => status === 'fulfilled')).toEqual([]);
    expect(used).toBeLessThan(3);
  });

  it('the rollback of an aborted transaction does not wait for its deadline', async () => {
    const cluster = await startCluster(3, { networkLatencyMs: 3000 });
    disposables.push(cluster);
    await cluster.stopFollowers();
    const abort = new AbortController();
    const work = async () => {
      abort.abort();
      throw new Error('not found');
    };
    const client = cluster.client();
    const options = { signal: abort.signal, deadlineMs: Infinity, rerun: false };

    const { code, cause } = await client.transaction(work, options).catch((error) => error);

    expect([code, cause.code]).toEqual(['READS_UNCONFIRMED', 'TIMEOUT']);
  });

  it('a demoted voter confirms nothing', async () => {
    const { client, followers, admin } = await start(3);
    await admin.assign(followers[0].info.id, 'spare');
    await followers[1].node.stop();

    await expect(client.query(READ, [], SHORT)).rejects.toSatisfy(isUnconfirmed);

    expect((await client.query(READ, [], { consistency: 'leader' })).rows).toEqual([[1]]);
  });

  it('another node at the address of a voter confirms nothing', async () => {
    const { cluster, followers, admin } = await start(3);
    const other = await start(1);
    await other.lastIndex();
    await admin.leader();
    expect(other.admin.position.term).toBe(admin.position.term);
    const { address } = other.cluster.nodes[0].info;
    const redirects = new Map(followers.map(({ info }) => [info.address, address]));
    const dial = (to, signal) => dialTcp(redirects.get(to) ?? to, signal);
    const client = cluster.client({ dial, servers: () => [cluster.nodes[0].info] });
    await cluster.stopFollowers();

    await expect(client.query(READ, [], SHORT)).rejects.toSatisfy(isUnconfirmed);

    expect((await client.query(READ, [], { consistency: 'leader' })).rows).toEqual([[1]]);
  });
});

it('reads succeed after a failover', async () => {
  const cluster = await startCluster(3);
  disposables.push(cluster);
  const client = cluster.client();
  await client.query('SELECT 1');
  await cluster.stopLeader();

  expect((await client.query('SELECT 1', [], { deadlineMs: 60_000 })).rows).toEqual([[1]]);
});
