/** Tests with real nodes how members leave: handover before a stop, removal, and detecting one's own removal. */
import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { DqliteClient, DqliteConnection } from '../client/index.js';
import { isDqliteError } from '../errors/index.js';
import { freeAddress } from '../native/node.fixture.js';
import { DqliteProcess } from '../process/dqlite-process.js';
import { timeLimit } from '../time-limit.js';
import { dialTcp } from '../transport/dial.js';
import { eventually, rolesOf, TestCluster } from './app.fixture.js';

const codeOf = (error: unknown): string => (isDqliteError(error) ? error.code : String(error));

async function failureDomainAt(address: string): Promise<bigint> {
  const wait = { deadlineMs: 10_000 };
  const connection = await DqliteConnection.connect({ dial: dialTcp, address, ...wait });
  try {
    return (await connection.describe(wait)).failureDomain;
  } finally {
    connection.close();
  }
}

// These tests wait for seconds, so each runs concurrently on a separate cluster.
describe.concurrent('a restart with another failure domain', () => {
  it('transfers leadership to another voter, and fails no transaction', async () => {
    // An election takes 15 s or more, so that a transaction that has to wait for one fails.
    await using cluster = await TestCluster.of(3, { networkLatencyMs: 1000 });
    const leader = await cluster.leader();
    const db = leader.app.client('test', { deadlineMs: 12_000 });
    await db.exec('CREATE TABLE t (v INTEGER)');
    const over = new AbortController();
    let written = 0;
    const writing = (async () => {
      while (!over.signal.aborted) {
        await db.transaction((tx) => tx.exec('INSERT INTO t VALUES (1)'), { rerun: false });
        written += 1;
      }
    })();

    await leader.app.restart({ failureDomain: 7n });
    expect(await failureDomainAt(leader.address)).toBe(7n);
    over.abort();
    await writing;

    expect((await db.query('SELECT count(*) FROM t')).rows).toEqual([[written]]);
    expect(await cluster.leader()).not.toBe(leader);
  });

  it('makes the clients of a single member wait', async () => {
    await using cluster = await TestCluster.of(1);
    const [only] = cluster.members;
    if (only === undefined) throw new Error('no member');
    const db = only.app.client('test');
    await db.exec('CREATE TABLE t (v INTEGER)');

    const restarted = only.app.restart({ failureDomain: 7n });
    await db.transaction((tx) => tx.exec('INSERT INTO t VALUES (1)'), { rerun: false });
    await restarted;

    expect(await failureDomainAt(only.address)).toBe(7n);
    expect((await db.query('SELECT count(*) FROM t')).rows).toEqual([[1]]);
  });
});

describe.concurrent('a rolling restart', () => {
  it('fails no transaction', async () => {
    // Elections take 15 s or more, so that a transaction that has to wait for one fails.
    await using cluster = await TestCluster.of(4, { networkLatencyMs: 1000 });
    const servers = cluster.members.map(({ address }) => ({ address, role: 'voter' as const }));
    const client = new DqliteClient({
      dial: dialTcp,
      servers: () => servers,
      database: 'test',
      deadlineMs: 12_000,
    });
    await client.exec('CREATE TABLE t (v INTEGER)');
    const over = new AbortController();
    let written = 0;
    const write = async (): Promise<void> => {
      while (!over.signal.aborted) {
        await client.transaction((tx) => tx.exec('INSERT INTO t VALUES (1)'), { rerun: false });
        written += 1;
      }
    };

    const writing = write();
    for (const member of cluster.members.slice()) {
      // Connect the member's own client, as a daemon does.
      await member.app.client('test').query('SELECT 1');
      await member.app.handover();
      const again = await cluster.reopen(member);
      await again.app.ready(timeLimit(60_000));
    }
    over.abort();
    await writing;

    expect((await client.query('SELECT count(*) FROM t')).rows).toEqual([[written]]);
    await client.close();
  });
});

describe.concurrent('without a quorum', () => {
  it('reports that there is no leader instead of throwing', async () => {
    await using cluster = await TestCluster.of(2);
    const [first, second] = cluster.members;
    await first?.app.close();

    expect(await second?.app.leader()).toBeUndefined();
    expect(await second?.app.isLeader()).toBe(false);
  });
});

describe('handover', () => {
  it('transfers leadership and the voter role without interrupting writers', async () => {
    await using cluster = await TestCluster.of(4);
    const leaving = await cluster.leader();
    const [other] = cluster.members.filter((member) => member !== leaving);
    if (other === undefined) throw new Error('no other member');
    await eventually('roles settle', async () => {
      const roles = await rolesOf(cluster, other.app);
      return roles.toSorted().join() === 'stand-by,voter,voter,voter';
    });
    const db = other.app.client('test');
    await db.exec('CREATE TABLE t (v INTEGER)');

    await leaving.app.handover();
    await db.exec('INSERT INTO t VALUES (1)');
    await leaving.app.close();
    await db.exec('INSERT INTO t VALUES (2)');

    // No election has to time out.
    expect(leaving.events).toContainEqual({
      type: 'leadership-transferred',
      address: (await other.app.leader())?.address,
    });
    const listed = await other.app.members();
    expect(listed.filter(({ role }) => role === 'voter')).toHaveLength(3);
    expect(listed.find(({ id }) => id === leaving.app.id)?.role).not.toBe('voter');
  });

  it('moves the only voter role of two members, so that the other stays available alone', async () => {
    await using cluster = await TestCluster.of(2);
    const [first, second] = cluster.members;
    if (first === undefined || second === undefined) throw new Error('no members');

    await first.app.handover();
    await first.app.close();
    await second.app.client('test').exec('CREATE TABLE t (v INTEGER)');

    expect(await second.app.isLeader()).toBe(true);
    expect(await rolesOf(cluster, second.app)).toEqual(['spare', 'voter']);
  });

  it('changes nothing in a cluster of one', async () => {
    await using cluster = await TestCluster.of(1);
    const [only] = cluster.members;
    if (only === undefined) throw new Error('no member');

    await only.app.handover();

    expect(await only.app.isLeader()).toBe(true);
  });

  it('skips a member that is stopping, and fails early once the quorum is lost', async () => {
    await using cluster = await TestCluster.of(3);
    const leader = await cluster.leader();
    // The leader's first choice, and the remaining member.
    const [successor, third] = cluster.members
      .filter((member) => member !== leader)
      .toSorted((a, b) => (a.app.id < b.app.id ? -1 : 1));
    if (successor === undefined || third === undefined) throw new Error('no members');
    await eventually('all know three voters', async () =>
      cluster.members.every(
        ({ app }) => app.knownMembers.filter(({ role }) => role === 'voter').length === 3,
      ),
    );

    await successor.app.handover();
    await leader.app.handover();
    expect((await third.app.leader())?.address).toBe(third.address);

    await Promise.all([successor.app.close(), leader.app.close()]);
    await eventually('it has stepped down', async () => !(await third.app.isLeader()));
    const alone = third.app.handover({ timeoutMs: 600_000 });
    await expect(alone).rejects.toMatchObject({
      code: 'NO_LEADER',
      message: expect.stringContaining('only 1 of 3 voters respond, which is not a quorum'),
    });
  });

  it('does not wait for a successor that stops during its promotion', async () => {
    // The delays between the two handovers. Which delay coincides with the promotion depends on the machine.
    const outcomes = [15, 30, 45].map(async (between) => {
      await using cluster = await TestCluster.of(2);
      const ends = cluster.members.map(async ({ app }, at) => {
        await pause(at * between);
        // The leader would abandon the promotion only after 30 s.
        const end = await app.handover({ timeoutMs: 20_000 }).then(() => 'done', codeOf);
        await app.close();
        return end;
      });
      return await Promise.all(ends);
    });

    for (const end of (await Promise.all(outcomes)).flat()) {
      expect(['done', 'NO_LEADER']).toContain(end);
    }
  });

  it('ends at its deadline when there is no quorum', async () => {
    await using cluster = await TestCluster.of(3);
    const [first, second, third] = cluster.members;
    if (first === undefined) throw new Error('no member');
    await Promise.all([second?.app.close(), third?.app.close()]);
    await eventually('it has stepped down', async () => !(await first.app.isLeader()));

    const outcome = await first.app.handover({ timeoutMs: 1000 }).then(() => 'done', codeOf);

    expect(['NO_LEADER', 'ABORTED', 'TIMEOUT']).toContain(outcome);
  });
});

describe('removal', () => {
  it('removes a voter, which stops and cannot start again', async () => {
    await using cluster = await TestCluster.of(3);
    const leader = await cluster.leader();
    const [target, stays] = cluster.members.filter((member) => member !== leader);
    if (target === undefined || stays === undefined) throw new Error('no members');

    await stays.app.remove(target.app.id);

    expect((await leader.app.members()).map(({ address }) => address).toSorted()).toEqual(
      [leader.address, stays.address].toSorted(),
    );
    await eventually('it notices', async () => target.app.status === 'removed');
    await eventually('it stops', async () => target.host.status === 'stopped');
    await expect(target.app.members().catch(codeOf)).resolves.toBe('NODE_REMOVED');
    await target.app.close();
    await expect(cluster.open(target.address, target.directory).catch(codeOf)).resolves.toBe(
      'NODE_REMOVED',
    );
    // Removal is idempotent.
    await leader.app.remove(target.app.id);
  });

  it('stops the removed node even if the marker cannot be written', async () => {
    await using cluster = await TestCluster.of(2);
    const [leader, target] = cluster.members;
    if (leader === undefined || target === undefined) throw new Error('no members');
    mkdirSync(join(target.directory, 'removed'));
    let calls = 0;
    target.app.onRemoved(() => {
      throw new Error('a listener failed');
    });
    target.app.onRemoved(() => (calls += 1));

    await leader.app.remove(target.app.id);
    await eventually('it notices', async () => calls === 1);

    expect(target.host.status).toBe('stopped');
    expect(target.events.filter(({ type }) => type === 'round-failed')).toEqual([
      { type: 'round-failed', error: expect.objectContaining({ code: 'STATE_FILES' }) },
      { type: 'round-failed', error: new Error('a listener failed') },
    ]);
  });

  it("removes the leader at another member's request, down to one member", async () => {
    await using cluster = await TestCluster.of(2);
    const [first, second] = cluster.members;
    if (first === undefined || second === undefined) throw new Error('no members');
    const db = second.app.client('test');
    await db.exec('CREATE TABLE t AS SELECT 5 AS v');

    await second.app.remove(first.app.id);

    expect(await second.app.members()).toEqual([
      { id: second.app.id, address: second.address, role: 'voter' },
    ]);
    expect((await db.query('SELECT v FROM t')).rows).toEqual([[5]]);
    await expect(second.app.remove(second.app.id).catch(codeOf)).resolves.toBe('REMOVAL_REFUSED');
  });

  it('rejects the demotion of the last voter', async () => {
    await using cluster = await TestCluster.of(2);
    const [first] = cluster.members;
    if (first === undefined) throw new Error('no member');

    await expect(first.app.assign(first.app.id, 'spare').catch(codeOf)).resolves.toBe('LAST_VOTER');
    expect(await rolesOf(cluster, first.app)).toEqual(['voter', 'stand-by']);
  });
});

describe('opening and closing', () => {
  it('rejects every method with CLOSED after close(), which is idempotent', async () => {
    await using cluster = await TestCluster.of(1);
    const [only] = cluster.members;
    if (only === undefined) throw new Error('no member');
    const { app } = only;
    await app.close();
    await app.close();

    const calls = [
      () => app.members(),
      () => app.leader(),
      () => app.isLeader(),
      () => app.add({ id: 5n, address: '127.0.0.1:1' }),
      () => app.assign(5n, 'voter'),
      () => app.remove(5n),
      () => app.transfer(),
      () => app.handover(),
      async () => app.client('test'),
    ];
    const codes = await Promise.all(calls.map((call) => call().then(() => 'no error', codeOf)));
    expect(new Set(codes)).toEqual(new Set(['CLOSED']));
  });

  it('leaves no file behind when the first start fails', async () => {
    await using cluster = new TestCluster();
    const directory = cluster.directory();
    const taken = await cluster.join();

    const outcome = await cluster.open(taken.address, directory).catch(codeOf);

    expect(outcome).toBe('NODE_START_FAILED');
    expect(readdirSync(directory).filter((name) => name !== 'node.lock')).toEqual([]);
  });

  it('leaves no node running when the first start cannot be confirmed', async () => {
    await using cluster = new TestCluster();
    const directory = cluster.directory();
    const host = new DqliteProcess();
    host.onStatus((status) => {
      if (status !== 'running') return;
      // Replace the marker with a directory, which cannot be unlinked.
      rmSync(join(directory, 'first-start'));
      mkdirSync(join(directory, 'first-start'));
    });

    const outcome = await cluster.open(await freeAddress(), directory, { host }).catch(codeOf);

    expect(outcome).toBe('STATE_FILES');
    expect(host.status).toBe('stopped');
  });

  it('rejects a second app on the same directory without affecting the first', async () => {
    await using cluster = await TestCluster.of(1);
    const [only] = cluster.members;
    if (only === undefined) throw new Error('no member');
    const host = new DqliteProcess({ lockWaitMs: 0 });

    const second = cluster.open(only.address, only.directory, { host });

    await expect(second.catch(codeOf)).resolves.toBe('DIRECTORY_LOCKED');
    expect(await only.app.isLeader()).toBe(true);
  });
});
