/** Tests with real nodes how a cluster forms, maintains its roles through failures, and shrinks. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { describe, expect, it, vi } from 'vitest';
import { DqliteConnection } from '../client/index.js';
import { DqliteProcess } from '../process/dqlite-process.js';
import { timeLimit } from '../time-limit.js';
import { dialTcp } from '../transport/dial.js';
import { REQUEST_TYPE } from '../wire/constants.js';
import { eventually, rolesOf, TestCluster } from './app.fixture.js';
import type { AppRound } from './options.js';

/** Whether a request promotes a node to voter. The request type is at byte 4, and the role follows the node id. */
const isPromotion = (request: Buffer): boolean =>
  request[4] === REQUEST_TYPE.assign && request.readBigUInt64LE(16) === 0n;

describe('a new cluster', () => {
  it('starts with one voter that leads', async () => {
    await using cluster = await TestCluster.of(1);
    const [only] = cluster.members;
    if (only === undefined) throw new Error('no member');

    expect(await only.app.members()).toEqual([
      { id: 3297041220608546238n, address: only.address, role: 'voter' },
    ]);
    expect(await only.app.isLeader()).toBe(true);
    expect(await readFile(join(only.directory, 'info.yaml'), 'utf8')).toBe(
      `ID: 3297041220608546238\nAddress: ${only.address}\nRole: 0\n`,
    );
  });

  it('has one voter with two members and three with three', async () => {
    await using cluster = await TestCluster.of(2);
    const [first, second] = cluster.members;
    if (first === undefined || second === undefined) throw new Error('no members');
    expect(await rolesOf(cluster, first.app)).toEqual(['voter', 'stand-by']);

    await cluster.join();
    await eventually('three vote', async () =>
      (await rolesOf(cluster, second.app)).every((role) => role === 'voter'),
    );

    const db = second.app.client('test');
    await db.exec('CREATE TABLE t (v INTEGER)');
    await db.exec('INSERT INTO t VALUES (1)');
    expect((await db.query('SELECT v FROM t')).rows).toEqual([[1]]);
    await eventually('the file lists all three', async () => {
      const text = await readFile(join(first.directory, 'cluster.yaml'), 'utf8');
      return text.match(/Role: 0/g)?.length === 3;
    });
  });

  it.each(['gave', 'gives'])(
    'has three voters at once, even if another client %s the second member its vote',
    async (when) => {
      await using cluster = await TestCluster.of(2, { adjustIntervalMs: 3_600_000 });
      const [first, second] = cluster.members;
      if (first === undefined || second === undefined) throw new Error('no members');
      const promoteSecond = async () => {
        const leader = await DqliteConnection.connect({ dial: dialTcp, address: first.address });
        // This is rejected if the joining node is faster.
        const ended = Promise.allSettled([
          leader.assign(second.app.id, 'voter').finally(() => leader.close()),
        ]);
        if (when === 'gave') await ended;
      };
      let hasJoined = false;
      let promotion: Promise<void> | undefined;

      await cluster.join({
        onEvent: ({ type }) => void (hasJoined ||= type === 'joined'),
        // The joining node probes the members after it has read their roles.
        dial: async (address, signal) => {
          if (hasJoined && address === second.address) await (promotion ??= promoteSecond());
          return dialTcp(address, signal);
        },
      });

      expect(promotion).toBeDefined();
      expect(await rolesOf(cluster, first.app)).toEqual(['voter', 'voter', 'voter']);
    },
  );

  it('settles at three voters and two stand-bys with five members', async () => {
    await using cluster = await TestCluster.of(5);
    const [first] = cluster.members;
    if (first === undefined) throw new Error('no members');

    await expect
      .poll(async () => (await rolesOf(cluster, first.app)).toSorted())
      .toEqual(['stand-by', 'stand-by', 'voter', 'voter', 'voter']);
  });
});

describe('a member that fails', () => {
  it('is replaced as leader and as voter, and comes back', async () => {
    await using cluster = await TestCluster.of(4);
    const lost = await cluster.leader();
    const others = cluster.members.filter((member) => member !== lost);
    const [survivor] = others;
    if (survivor === undefined) throw new Error('no survivor');
    const db = survivor.app.client('test');
    await db.exec('CREATE TABLE t (v INTEGER)');

    await lost.app.close();
    await db.exec('INSERT INTO t VALUES (1)', [], { deadlineMs: 60_000 });
    await eventually('the three others vote', async () => {
      const listed = await survivor.app.members();
      return others.every(
        ({ address }) => listed.find((node) => node.address === address)?.role === 'voter',
      );
    });
    await eventually('the failed member is demoted', async () => {
      const listed = await survivor.app.members();
      return listed.find(({ id }) => id === lost.app.id)?.role === 'spare';
    });

    const back = await cluster.reopen(lost);
    await back.app.ready(timeLimit(60_000));
    await eventually('it follows again', async () => {
      const listed = await survivor.app.members();
      return listed.find(({ id }) => id === lost.app.id)?.role === 'stand-by';
    });
    const rows = await back.app.client('test').query('SELECT v FROM t');
    expect(rows.rows).toEqual([[1]]);
  });

  it('comes back after its database process is killed, while the cluster keeps accepting writes', async () => {
    await using cluster = await TestCluster.of(3);
    const leader = await cluster.leader();
    const other = cluster.members.find((member) => member !== leader);
    if (other === undefined || leader.host.pid === undefined) throw new Error('no members');
    const db = other.app.client('test');
    await db.exec('CREATE TABLE t (v INTEGER PRIMARY KEY)');

    process.kill(leader.host.pid, 'SIGKILL');
    await db.exec('INSERT OR IGNORE INTO t VALUES (1)', [], {
      deadlineMs: 60_000,
      idempotent: true,
    });

    await eventually('the killed node runs again', async () => leader.host.status === 'running');
    await eventually('and sees a leader', async () => (await leader.app.members()).length === 3);
    expect((await leader.app.client('test').query('SELECT v FROM t')).rows).toEqual([[1]]);
  });
});

describe('a restart of all members', () => {
  it('preserves the data and elects a leader', async () => {
    await using cluster = await TestCluster.of(3);
    const [first] = cluster.members;
    if (first === undefined) throw new Error('no member');
    await first.app.client('test').exec('CREATE TABLE t AS SELECT 7 AS v');

    await Promise.all(cluster.members.map(({ app }) => app.close()));
    const again = await Promise.all(
      cluster.members.map(({ address, directory }) => cluster.open(address, directory)),
    );
    await Promise.all(again.map(({ app }) => app.ready(timeLimit(60_000))));

    expect((await again[0]?.app.client('test').query('SELECT v FROM t'))?.rows).toEqual([[7]]);
  });
});

describe('rounds', () => {
  it('call the hook with the leader and the members, on every member', async () => {
    const rounds: AppRound[] = [];
    await using cluster = await TestCluster.of(2, { onRound: (round) => void rounds.push(round) });
    const [first] = cluster.members;

    await eventually('both had a round', async () => {
      const both = rounds.filter(({ members }) => members.length === 2);
      return both.some(({ isLeader }) => isLeader) && both.some(({ isLeader }) => !isLeader);
    });
    expect(new Set(rounds.map(({ leader }) => leader.address))).toEqual(new Set([first?.address]));
  });

  it('keep calling the hook during a slow promotion', async () => {
    let isHolding = false;
    const held: Duplex[] = [];
    // The leader reuses its connection, so the interception must begin before the cluster forms.
    const { dialLocal } = DqliteProcess.prototype;
    using dial = vi.spyOn(DqliteProcess.prototype, 'dialLocal');
    dial.mockImplementation(async function (this: DqliteProcess, signal) {
      const stream = await dialLocal.call(this, signal);
      const write = stream.write.bind(stream);
      stream.write = (request: Buffer, ...others: never[]) => {
        if (isHolding && isPromotion(request)) held.push(stream.pause());
        return write(request, ...others);
      };
      return stream;
    });
    let calls = 0;
    await using cluster = await TestCluster.of(3, {
      onRound: ({ isLeader }) => void (calls += isLeader ? 1 : 0),
    });
    const { app } = await cluster.leader();
    const other = cluster.members.find((member) => member.app !== app);
    if (other === undefined) throw new Error('no other member');
    isHolding = true;

    await app.assign(other.app.id, 'spare');
    await eventually('the leader gives the vote back', async () => held.length > 0);
    const before = calls;
    await eventually('further rounds', async () => calls > before + 2);

    for (const stream of held) stream.resume();
    await expect.poll(() => rolesOf(cluster, app)).toEqual(['voter', 'voter', 'voter']);
  });

  it('survive a hook that fails, and close() does not wait for a hook that hangs', async () => {
    let calls = 0;
    await using cluster = await TestCluster.of(1, {
      onRound: () => {
        calls += 1;
        if (calls === 1) throw new Error('the hook failed');
        return new Promise<void>(() => undefined);
      },
    });
    const [only] = cluster.members;

    await eventually('the hook was called again', async () => calls === 2);
    await only?.app.close();

    expect(only?.events).toContainEqual(expect.objectContaining({ type: 'hook-failed' }));
  });
});
