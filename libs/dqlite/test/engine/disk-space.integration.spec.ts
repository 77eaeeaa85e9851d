/** Tests the engine on disks that are nearly full (docs/internals/disk-space.md). */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { DqliteClient } from '../../src/client/index.js';
import { readSpace } from '../../src/native/file-system.js';
import { temporaryDirectory } from '../../src/native/node.fixture.js';
import { snapshotsOf } from '../../src/native/raft-files.js';
import { canMount, SmallDisk } from '../../src/native/small-disk.fixture.js';
import { timeLimit } from '../../src/time-limit.js';
import { canInjectDiskFaults, FaultyDisk } from '../disk/faulty-disk.fixture.js';
import { addVoter, clientOf, openUnrestricted, startNode, type TestNode } from './nodes.fixture.js';
import {
  CREATE,
  fill,
  MIB,
  snapshotIndexes,
  storedBytes,
  valueOf,
  WAIT,
} from './stored-files.fixture.js';

function smallDisk(mebibytes: number): SmallDisk {
  const directory = temporaryDirectory();
  const disk = new SmallDisk(directory.path, mebibytes);
  onTestFinished(() => {
    disk[Symbol.dispose]();
    directory.remove();
  });
  return disk;
}

const setCapacity = ({ host }: TestNode, mebibytes: number) =>
  host.storage.setCapacity(mebibytes * MIB, timeLimit(WAIT.timeout));

async function usageInMib(client: DqliteClient) {
  const usage = String(await valueOf(client, 'PRAGMA microcluster_disk_usage'));
  const [needed, available] = usage.split(' ').map((bytes) => Math.floor(Number(bytes) / MIB));
  return { needed, available };
}

const newestSnapshot = (node: TestNode) => Math.max(0, ...snapshotIndexes(node));

async function restart(node: TestNode): Promise<void> {
  await node.host.stop();
  await node.start();
}

describe.runIf(canMount)('on a tight disk', () => {
  it.each([
    ['DELETE FROM t', 10_000],
    ['DELETE FROM t WHERE id > 10', 10_000],
    ['DELETE FROM t WHERE id > 10', 100],
    ['DROP TABLE t', 100],
  ])('%s succeeds with rows of %i bytes, and survives a restart', async (sql, rowBytes) => {
    const disk = smallDisk(128);
    const node = await startNode({ directory: disk.path });
    const client = clientOf([node]);
    await client.exec(CREATE);
    await fill(client, 30, rowBytes);
    disk.leave(2);

    await client.exec(sql);

    const free = await valueOf(client, 'PRAGMA freelist_count');
    expect(Number(free) * 4096).toBeGreaterThan(29 * MIB);
    disk.clear();
    await node.host.stop();
    await node.start();
    expect(await valueOf(client, 'PRAGMA freelist_count')).toBe(free);
    await client.exec('CREATE TABLE IF NOT EXISTS t (id INTEGER PRIMARY KEY, body)');
    await fill(client, 30, rowBytes);
    expect(await valueOf(client, 'PRAGMA integrity_check')).toBe('ok');
  });

  it.each([
    ['a statement', (client: DqliteClient, sql: string) => client.exec(sql)],
    [
      'a shared commit',
      (client: DqliteClient, sql: string) =>
        client.transaction((lease) => lease.exec(sql), { sharedCommit: true }),
    ],
  ])('%s that would use the reserve is rejected, and the leader stays', async (_, run) => {
    const disk = smallDisk(128);
    const leader = await startNode({ directory: disk.path, reservedBytes: 16 * MIB });
    await addVoter(leader, { id: 2n });
    const client = clientOf([leader]);
    await client.exec(CREATE);
    disk.leave(24);
    const insert = `INSERT INTO t (body) VALUES (randomblob(${12 * MIB}))`;
    const rejectedBytes = async () =>
      Number(await valueOf(client, 'PRAGMA microcluster_rejected_bytes'));

    await expect(run(client, insert)).rejects.toMatchObject({
      code: 'DISK_FULL',
      outcome: 'not-executed',
      message: expect.stringContaining(
        `does not fit on the disk of the leader at ${leader.address}`,
      ),
    });

    expect(await rejectedBytes()).toBeGreaterThan(12 * MIB);
    await client.exec("INSERT INTO t (body) VALUES ('small')");
    expect((await client.query('SELECT body FROM t')).rows).toEqual([['small']]);
    disk.clear();
    expect(await rejectedBytes()).toBe(0);
    await run(client, insert);
  });

  it('a snapshot that would use the reserve waits until there is room', async () => {
    const disk = smallDisk(128);
    const leader = await startNode();
    const snapshot = { threshold: 40, trailing: 40 };
    const options = { id: 2n, directory: disk.path, reservedBytes: 16 * MIB, snapshot };
    const follower = await addVoter(leader, options);
    const client = clientOf([leader]);
    await client.exec(CREATE);
    await fill(client, 20);
    disk.leave(30);

    for (let i = 0; i < 200; i += 1) await client.exec('INSERT INTO t (body) VALUES (1)');
    expect(snapshotIndexes(follower)).toEqual([]);
    disk.clear();

    await expect.poll(() => snapshotIndexes(follower), WAIT).toHaveLength(1);
  });

  it('a follower stops before an entry takes the last free space', async () => {
    const disk = smallDisk(128);
    const leader = await startNode();
    await addVoter(leader, { id: 2n });
    const follower = await addVoter(leader, {
      id: 3n,
      directory: disk.path,
      reservedBytes: 16 * MIB,
    });
    const client = clientOf([leader]);
    await client.exec(CREATE);
    disk.leave(20);
    follower.host.onStatus(() => follower.host.suspend());

    await client.exec(`INSERT INTO t (body) VALUES (randomblob(${40 * MIB}))`);

    await expect.poll(() => follower.crashes[0], WAIT).toContain('Not enough disk space');
    expect(disk.freeBytes).toBeGreaterThan(2 * MIB);
    expect(follower.host.storage.lacksSpace).toBe(true);
  });

  it('a rejected schema change leaves no connection with that schema', async () => {
    const disk = smallDisk(128);
    const node = await startNode({ directory: disk.path });
    const [client, older] = [clientOf([node]), await openUnrestricted(node)];
    await client.exec(CREATE);
    await fill(client, 20, 500);
    disk.leave(15);
    await expect(older.exec('CREATE INDEX bodies ON t (body)')).rejects.toThrow('does not fit');
    disk.clear();
    await client.exec('CREATE TABLE tags (name TEXT PRIMARY KEY) WITHOUT ROWID');

    const insert = older.exec("INSERT INTO t (body) VALUES ('a note')");

    await expect(insert).rejects.toThrow('no database opened');
    expect(await valueOf(client, 'SELECT count(*) FROM tags')).toBe(0);
  });
});

describe.runIf(canMount)('without room for a third snapshot', () => {
  const INTERVAL = 50;

  async function withTwoSnapshots() {
    const disk = smallDisk(200);
    const node = await startNode({
      directory: disk.path,
      snapshot: { threshold: INTERVAL, trailing: 2 * INTERVAL },
    });
    const client = clientOf([node]);
    const write = () => client.exec('UPDATE t SET body = random() WHERE id = 1');
    const untilNextSnapshot = (before = newestSnapshot(node)) =>
      expect
        .poll(() => write().then(() => newestSnapshot(node)), { ...WAIT, interval: 20 })
        .toBeGreaterThan(before);
    await client.exec(CREATE);
    await fill(client, 30);
    await untilNextSnapshot();
    await untilNextSnapshot();
    disk.leave(20);
    return { node, client, write, untilNextSnapshot };
  }

  function damageNewestSnapshot(node: TestNode): void {
    const newest = snapshotsOf(readdirSync(node.directory)).find(
      ({ index }) => Number(index) === newestSnapshot(node),
    );
    const file = join(node.directory, String(newest?.name));
    const bytes = readFileSync(file);
    bytes[10 * MIB] ^= 1;
    writeFileSync(file, bytes);
  }

  it('a node replaces the older one, and can still fall back afterwards', async () => {
    const { node, client, untilNextSnapshot } = await withTwoSnapshots();

    await untilNextSnapshot();

    const last = await valueOf(client, 'SELECT hex(body) FROM t WHERE id = 1');
    damageNewestSnapshot(node);
    await restart(node);
    expect(await valueOf(client, 'SELECT hex(body) FROM t WHERE id = 1')).toBe(last);
  });

  it('a node keeps the older one if the newer one is damaged', async () => {
    const { node, client, write } = await withTwoSnapshots();
    const before = snapshotIndexes(node);
    damageNewestSnapshot(node);

    for (let i = 0; i < 4 * INTERVAL; i += 1) await write();
    await node.host.stop();

    expect(snapshotIndexes(node)).toEqual(before);
    await node.start();
    expect(await valueOf(client, 'PRAGMA integrity_check')).toBe('ok');
  });
});

describe('the capacity', () => {
  const insert = (client: DqliteClient, mebibytes: number, blob = 'randomblob') =>
    client.exec(`INSERT INTO t (body) VALUES (${blob}(${Math.floor(mebibytes * MIB)}))`);

  it('of a quorum limits new rows, and other writes a tenth later', async () => {
    const leader = await startNode();
    const [second, third] = [
      await addVoter(leader, { id: 2n }),
      await addVoter(leader, { id: 3n }),
    ];
    const client = clientOf([leader]);
    await client.exec(CREATE);
    // The other two report no capacity, like members of an earlier release.
    await setCapacity(second, 7);
    await insert(client, 9);

    await setCapacity(third, 35);
    await expect.poll(() => usageInMib(client), WAIT).toEqual({ needed: 31, available: 35 });
    await expect(insert(client, 2)).rejects.toMatchObject({
      code: 'DISK_FULL',
      outcome: 'not-executed',
    });
    const fillUp = async () => {
      for (let i = 0; i < 20; i += 1) await insert(client, 0.1);
    };
    await expect(fillUp()).rejects.toThrow(expect.objectContaining({ code: 'DISK_FULL' }));
    const rewrite = (growth = 0) =>
      client.exec(`UPDATE t SET body = randomblob(length(body) + ${growth * MIB}) WHERE id = 1`);
    await rewrite(0.5);
    await expect(rewrite(1)).rejects.toMatchObject({ code: 'DISK_FULL' });

    // The stopped voter counts until it lags behind a snapshot. Then only deletes and writes without changes remain.
    await setCapacity(leader, 100);
    await third.host.stop();
    const afterUpdate = () =>
      rewrite()
        .catch(() => undefined)
        .then(() => usageInMib(client));
    await expect.poll(afterUpdate, WAIT).toMatchObject({ available: 7 });
    await expect(client.exec('UPDATE t SET body = 1 WHERE id = 2')).rejects.toMatchObject({
      code: 'DISK_FULL',
    });
    await client.exec('INSERT OR IGNORE INTO t VALUES (1, 1)');
    await client.exec('DELETE FROM t WHERE id = 2');
  });

  it('admits more data if snapshots are compressed, also after a restart', async () => {
    const node = await startNode();
    const client = clientOf([node]);
    await client.exec(CREATE);
    await setCapacity(node, 80);

    await insert(client, 20, 'zeroblob');

    await expect.poll(() => usageInMib(client), WAIT).toEqual({ needed: 30, available: 80 });
    await restart(node);
    await expect.poll(() => usageInMib(client), WAIT).toEqual({ needed: 30, available: 0 });
  });

  it('is released by a snapshot without the deleted rows', async () => {
    const node = await startNode();
    const client = clientOf([node]);
    await client.exec(CREATE);
    await fill(client, 20);
    await restart(node);
    await setCapacity(node, 1000);
    await expect.poll(() => usageInMib(client), WAIT).toMatchObject({ needed: 71 });
    const log = storedBytes(node);

    await client.exec('DELETE FROM t WHERE id > 1000');

    await expect.poll(() => snapshotIndexes(node), WAIT).toHaveLength(1);
    await restart(node);
    expect(storedBytes(node) - log).toBeLessThan(2 * MIB);
    await fill(client, 20);
    expect(await valueOf(client, 'PRAGMA integrity_check')).toBe('ok');
  });
});

it.runIf(canInjectDiskFaults)(
  'a follower accepts an entry while it writes one that takes most of its free space',
  async () => {
    const disk = await FaultyDisk.create(160);
    onTestFinished(() => disk[Symbol.asyncDispose]());
    const leader = await startNode();
    await addVoter(leader, { id: 2n });
    const follower = await addVoter(leader, { id: 3n, directory: disk.path, reservedBytes: MIB });
    const client = clientOf([leader]);
    await client.exec(CREATE);
    await disk.set({ bytesPerSecond: 15 * MIB });

    await client.exec(`INSERT INTO t (body) VALUES (zeroblob(${75 * MIB}))`);
    const freeMib = async () => (await readSpace(disk.path)).free / MIB;
    await expect.poll(freeMib, WAIT).toBeLessThan(70);
    await client.exec('INSERT INTO t (body) VALUES (1)');

    await expect
      .poll(() => follower.crashes.length + snapshotIndexes(follower).length, WAIT)
      .toBeGreaterThan(0);
    expect(follower.crashes).toEqual([]);
  },
);
