/** Tests writes that take longer than a hung disk may go unreported (docs/internals/storage.md). */
import { describe, expect, it, onTestFinished } from 'vitest';
import { timeLimit } from '../../src/time-limit.js';
import { canInjectDiskFaults, FaultyDisk } from '../disk/faulty-disk.fixture.js';
import { addVoter, clientOf, connect, startNode, type TestNode } from './nodes.fixture.js';
import { CREATE, fill, MIB, snapshotIndexes, valueOf, WAIT } from './stored-files.fixture.js';

/** The data takes 24 s to write. */
const DATA_MIB = 12;
const SLOW = { bytesPerSecond: MIB / 2 };
const LARGE_INSERT = `INSERT INTO t (body) VALUES (randomblob(${DATA_MIB * MIB}))`;

async function createDisk(): Promise<FaultyDisk> {
  const disk = await FaultyDisk.create(256);
  onTestFinished(() => disk[Symbol.asyncDispose]());
  return disk;
}

/** Slows the disks down until the test ends, and collects the failures that the nodes report. */
async function slowDown(disks: FaultyDisk[], nodes: TestNode[]): Promise<string[]> {
  const failures: string[] = [];
  for (const { id, host } of nodes) {
    const storage = host.storage;
    storage.on('change', () => failures.push(`node ${id}: ${storage.failure}`));
  }
  for (const disk of disks) {
    await disk.set(SLOW);
    onTestFinished(() => disk.set());
  }
  return failures;
}

describe.runIf(canInjectDiskFaults)('a slow disk', () => {
  it('has not failed while a leader and a follower write a large entry', async () => {
    const disks = [await createDisk(), await createDisk()];
    const leader = await startNode({ directory: disks[0].path });
    const follower = await addVoter(leader, { id: 2n, directory: disks[1].path });
    const client = clientOf([leader], { deadlineMs: WAIT.timeout });
    await client.exec(CREATE);
    const failures = await slowDown(disks, [leader, follower]);

    await client.exec(LARGE_INSERT);

    expect(failures).toEqual([]);
    for (const disk of disks) await disk.set();
    for (const node of [leader, follower]) await node.host.stop();
    for (const node of [leader, follower]) await node.start();
    const restarted = clientOf([leader, follower]);
    expect(await valueOf(restarted, 'SELECT length(body) FROM t')).toBe(DATA_MIB * MIB);
  });

  it("has not failed while a node writes its own snapshot, or the leader's", async () => {
    const disks = [await createDisk(), await createDisk()];
    const leader = await startNode({ directory: disks[0].path });
    const joiner = await startNode({ id: 2n, directory: disks[1].path });
    const client = clientOf([leader], { deadlineMs: WAIT.timeout });
    await client.exec(CREATE);
    await fill(client, DATA_MIB);
    const takeSnapshot = async (): Promise<void> => {
      const before = Math.max(0, ...snapshotIndexes(leader));
      await leader.host.storage.rewriteFiles(timeLimit(WAIT.timeout));
      await client.exec('INSERT INTO t (body) VALUES (0)');
      await expect.poll(() => Math.max(...snapshotIndexes(leader)), WAIT).toBeGreaterThan(before);
    };
    await takeSnapshot();
    const admin = await connect(leader);
    await admin.add(joiner.id, joiner.address);
    const failures = await slowDown(disks, [leader, joiner]);

    await admin.assign(joiner.id, 'stand-by');
    await takeSnapshot();
    await expect.poll(() => snapshotIndexes(joiner), WAIT).not.toEqual([]);

    expect(failures).toEqual([]);
  });

  it('that hangs during a large entry is reported within 30 s, and recovers', async () => {
    const disk = await createDisk();
    const node = await startNode({ directory: disk.path });
    const client = clientOf([node], { deadlineMs: WAIT.timeout });
    await client.exec(CREATE);
    const storage = node.host.storage;
    await slowDown([disk], []);
    const { writtenBytes } = await disk.state();
    const insert = client.exec(LARGE_INSERT);
    await expect
      .poll(async () => (await disk.state()).writtenBytes - writtenBytes)
      .toBeGreaterThan(1.5 * MIB);

    await disk.set({ hangs: true });

    await expect.poll(() => storage.isHung, { timeout: 30_000 }).toBe(true);
    await disk.set();
    await insert;
    await expect.poll(() => storage.failure).toBeUndefined();
  });
});
