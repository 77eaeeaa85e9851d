import { describe, expect, it, onTestFinished } from 'vitest';
import { TestCluster, type TestMember } from '../../app/app.fixture.js';
import type { DqliteAppOptions } from '../../app/options.js';
import { DqliteError } from '../../errors/index.js';
import type { ClientLease, DqliteClient, StatementOptions } from '../index.js';

const LOCAL = { consistency: 'local', maxStalenessMs: Infinity } as const;
const READ = 'SELECT n FROM counter';
const INCREMENT = 'UPDATE counter SET n = n + 1';
const ENDLESS = 'WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n)';

async function valueOf(runner: DqliteClient | ClientLease, options: StatementOptions = {}) {
  return (await runner.query(READ, [], { ...LOCAL, ...options })).rows[0]?.[0];
}

/** The first member leads. */
async function start(size: number, options: Partial<DqliteAppOptions> = {}) {
  const cluster = await TestCluster.of(size, { networkLatencyMs: 100, ...options });
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  const members = cluster.members as [TestMember, TestMember, TestMember, TestMember];
  const clients = members.map(({ app }) => app.client('test', { groupCommit: true, poolSize: 2 }));
  await clients[0].exec('CREATE TABLE counter AS SELECT 0 AS n');
  for (const client of clients) await valueOf(client, { maxStalenessMs: 0 });
  return {
    cluster,
    members,
    clients: clients as [DqliteClient, DqliteClient, DqliteClient, DqliteClient],
  };
}

function freeze({ host }: TestMember): () => void {
  const pid = Number(host.pid);
  const resume = () => void process.kill(pid, 'SIGCONT');
  process.kill(pid, 'SIGSTOP');
  onTestFinished(resume);
  return resume;
}

const close = (...members: TestMember[]) => Promise.all(members.map(({ app }) => app.close()));

describe('the local level', () => {
  it("sees the member's own writes, and with a bound of 0 those of all members", async () => {
    const { members, clients } = await start(3);
    const other = members[1].app.client('test', { groupCommit: true });
    const writes = [
      () => other.exec(INCREMENT),
      () => other.exec(INCREMENT, [], { resolveOutcome: true }),
      () => other.transaction((lease) => lease.exec(INCREMENT), LOCAL),
      () => other.transaction((lease) => lease.exec(INCREMENT), { sharedCommit: true }),
    ];

    for (let n = 1; n <= 40; n++) {
      await writes[n % writes.length]();
      expect(await valueOf(clients[1])).toBe(n);
      expect(await valueOf(clients[2], { maxStalenessMs: 0 })).toBe(n);
    }
  });

  it("keeps the order of a lease's concurrent statements", async () => {
    const { clients } = await start(2, { standBys: 0 });

    for (const [n, client] of clients.entries()) {
      const lease = await client.acquire();
      const read = () => valueOf(lease, { maxStalenessMs: 0 });
      const [first, second, , last] = await Promise.all([
        read(),
        read(),
        lease.exec(INCREMENT),
        read(),
      ]);
      await lease.release();

      expect([first, second, last]).toEqual([n, n, n + 1]);
    }
  });

  it('does not affect the writes of a lease', async () => {
    const [client] = (await start(1)).clients;
    const lease = await client.acquire(LOCAL);
    onTestFinished(() => lease.release());

    await lease.begin('deferred', LOCAL);
    await expect(lease.exec(INCREMENT)).rejects.toThrow('begin an immediate transaction');
    await lease.rollback();
    for await (const _ of lease.stream(READ, [], LOCAL)) await lease.exec(INCREMENT, [], LOCAL);
    expect((await lease.query('SELECT changes()', [], LOCAL)).rows).toEqual([[1]]);
    await lease.exec('BEGIN', [], LOCAL);
    await lease.exec(INCREMENT, [], LOCAL);

    expect([await valueOf(lease), await valueOf(client)]).toEqual([2, 1]);
    await expect(valueOf(client, { maxStalenessMs: -1 })).rejects.toMatchObject({ code: 'MISUSE' });
  });
});

describe('local reads', () => {
  it('use the copy of a voter or stand-by, and the leader on a spare', async () => {
    const { members, clients } = await start(5, { standBys: 1 });
    const roles = (await members[0].app.members()).map(({ role }) => role);
    const readsLocally = async (client: DqliteClient) => {
      await client.exec(INCREMENT);
      const before = client.stats.localReads;
      await valueOf(client);
      return client.stats.localReads > before;
    };

    expect(new Set(roles)).toEqual(new Set(['voter', 'stand-by', 'spare']));
    await expect
      .poll(() => Promise.all(clients.map(readsLocally)))
      .toEqual(roles.map((role) => role !== 'spare'));
  });

  it.for([
    ['leader', 0, 1],
    ['follower', 1, 0],
  ] as const)('keep working on a %s without a quorum, within the bound', async ([, own, other]) => {
    const { members, clients } = await start(3);
    const [{ app, host }, client] = [members[own], clients[own]];
    await close(members[2]);
    await client.exec(INCREMENT);
    freeze(members[other]);
    await expect.poll(() => app.knownLeader()).toBeUndefined();

    expect(await valueOf(client)).toBe(1);
    expect(await client.transaction(valueOf, { ...LOCAL, mode: 'deferred' })).toBe(1);
    expect((await client.query('SELECT * FROM counter', [], LOCAL)).rows).toEqual([[1]]);
    const rows = [];
    for await (const row of client.stream(READ, [], LOCAL)) rows.push(row);
    expect(rows).toHaveLength(1);
    await expect(valueOf(client, { maxStalenessMs: 100, deadlineMs: 500 })).rejects.toThrow(
      DqliteError,
    );

    process.kill(Number(host.pid), 'SIGKILL');
    expect(await valueOf(client)).toBe(1);
  });

  it('keep working on a spare that was promoted just before the quorum was lost', async () => {
    await using cluster = await TestCluster.of(2, { standBys: 0, adjustIntervalMs: 30_000 });
    const [leader, { app }] = cluster.members;
    const client = app.client('test');
    await client.exec('CREATE TABLE counter AS SELECT 0 AS n');

    await leader.app.assign(app.id, 'voter');
    await close(leader);

    expect(await valueOf(client, { deadlineMs: 5000 })).toBe(0);
  });

  it('are not answered by a leader that cannot confirm its quorum', async () => {
    const { members, clients } = await start(3, { networkLatencyMs: 500 });
    await close(members[1], members[2]);

    await expect(valueOf(clients[0], { maxStalenessMs: 0, deadlineMs: 500 })).rejects.toThrow(
      DqliteError,
    );
    expect(await valueOf(clients[0], { consistency: 'leader' })).toBe(0);
  });

  it('are not answered by a member that has not caught up since it started', async () => {
    const { cluster, members } = await start(3);
    await close(...members);
    const { app } = await cluster.reopen(members[1]);

    await expect(valueOf(app.client('test'), { deadlineMs: 1000 })).rejects.toMatchObject({
      code: 'NO_LEADER',
    });
  });

  it('go to the leader while the database process hangs, and do not go backwards after it', async () => {
    const { members, clients } = await start(3, { adjustIntervalMs: 30_000 });
    const resume = freeze(members[1]);
    for (let i = 0; i < 200; i++) await clients[0].exec(INCREMENT);

    expect(await valueOf(clients[1])).toBe(200);
    resume();

    const before = clients[1].stats.localReads;
    const seen = new Set();
    await expect
      .poll(async () => seen.add(await valueOf(clients[1])) && clients[1].stats.localReads)
      .not.toBe(before);
    expect([...seen]).toEqual([200]);
  });

  it('see the writes of other members after requireCurrentCopy()', async () => {
    const { members, clients } = await start(3);

    for (let n = 1; n <= 10; n++) {
      await clients[0].exec(INCREMENT);
      members[1].app.requireCurrentCopy();
      expect(await valueOf(clients[1])).toBe(n);
    }
  });

  it('see what a lease has read on the leader with advancesLocalReads', async () => {
    const { clients } = await start(2);
    const lease = await clients[1].acquire();
    onTestFinished(() => lease.release());

    for (let n = 1; n <= 10; n++) {
      await clients[0].exec(INCREMENT);
      await valueOf(lease, { consistency: 'leader', advancesLocalReads: true });
      expect(await valueOf(clients[1])).toBe(n);
    }
  });

  it('leave worker threads for replication, however many clients a member has', async () => {
    const { members, clients } = await start(1);
    const readers = Array.from({ length: 5 }, () => members[0].app.client('test'));
    const stop = new AbortController();
    const reads = Promise.allSettled(
      Array.from({ length: 40 }, (_, i) =>
        readers[i % 5].query(`${ENDLESS} SELECT max(i) FROM n`, [], {
          ...LOCAL,
          signal: stop.signal,
        }),
      ),
    );
    const started = () => readers.reduce((sum, { stats }) => sum + stats.localReads, 0);
    await expect.poll(started).toBeGreaterThanOrEqual(16);

    for (let i = 0; i < 5; i++) await clients[0].exec(INCREMENT, [], { deadlineMs: 10_000 });

    expect(started()).toBe(16);
    stop.abort();
    await reads;
    for (const reader of readers) expect(await valueOf(reader)).toBe(5);
  });

  it('continue beside paused streams and open transactions, which occupy no thread', async () => {
    const { members, clients } = await start(1);
    const client = members[0].app.client('test', { poolSize: 64 });
    const short = { deadlineMs: 10_000 };
    const pause = async (options: StatementOptions): Promise<void> => {
      const rows = client.stream(`${ENDLESS} SELECT hex(zeroblob(500)) FROM n`, [], options);
      onTestFinished(() => rows.return().then(() => undefined));
      await rows.next();
    };
    const begin = async (): Promise<void> => {
      const lease = await client.acquire(LOCAL);
      onTestFinished(() => lease.release());
      await lease.begin('deferred', LOCAL);
    };
    // The member's limit for local reads, and more streams on the leader than it has threads.
    await Promise.all(Array.from({ length: 16 }, () => Promise.all([pause(LOCAL), begin()])));
    await Promise.all(Array.from({ length: 41 }, () => pause({})));

    await clients[0].exec(INCREMENT, [], short);

    expect(await valueOf(client, short)).toBe(1);
    expect((await client.query(READ, [], short)).rows).toEqual([[1]]);
    expect(client.stats).toMatchObject({ localReads: 33, localReadFallbacks: 0 });
  });

  it('return their connections after an error, a timeout and an abandoned stream', async () => {
    const [client] = (await start(1)).clients;

    for (let i = 0; i < 3; i++) {
      await expect(client.query('SELECT missing', [], LOCAL)).rejects.toMatchObject({
        code: 'SQL',
      });
      await expect(
        client.query(`${ENDLESS} SELECT max(i) FROM n`, [], { ...LOCAL, deadlineMs: 20 }),
      ).rejects.toMatchObject({ code: 'TIMEOUT' });
      const lease = await client.acquire(LOCAL);
      await lease.stream(`${ENDLESS} SELECT i FROM n`, [], LOCAL).next();
      await lease.begin('deferred', LOCAL);
      await lease.release();
    }

    expect(await valueOf(client)).toBe(0);
    expect(client.stats.localReadFallbacks).toBe(0);
    await client.close();
    await expect(valueOf(client)).rejects.toMatchObject({ code: 'CLOSED' });
  });
});
