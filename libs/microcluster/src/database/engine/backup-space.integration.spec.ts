import { writeFileSync } from 'node:fs';
import { mkdir, mkdtemp, open, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { readSpace } from '@microcluster/dqlite/internal/file-system';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { canMount, SmallDisk } from '../../../../dqlite/src/native/small-disk.fixture.js';
import { silentLogger as logger } from '../../settings/settings.fixture.js';
import { automaticBackupsIn, BackupSpace } from './backup-space.js';
import { CapacityGuard } from './capacity-guard.js';

const MIB = 2 ** 20;
const SNAPSHOT = 'snapshot-1-2-3';

const add = (folder, name, mib) => writeFileSync(path.join(folder, name), Buffer.alloc(mib * MIB));

/** A member on a disk of 128 MiB, whose leader needs `neededMiB`, and whose meter has taken no further sample. */
async function member(neededMiB: number, snapshotMiB = 0) {
  const root = await mkdtemp(path.join(tmpdir(), 'backup-space-'));
  onTestFinished(() => rm(root, { recursive: true }));
  const disk = new SmallDisk(root, 128);
  onTestFinished(() => disk[Symbol.dispose]());
  const [directory, automatic] = [path.join(root, 'database'), automaticBackupsIn(root)];
  for (const folder of [directory, automatic]) await mkdir(folder);
  if (snapshotMiB > 0) add(directory, SNAPSHOT, snapshotMiB);
  const run = vi.fn<() => Promise<unknown>>(async () => ({
    rows: [[`${neededMiB * MIB} ${128 * MIB}`]],
  }));
  run.mockRejectedValueOnce(new Error('There is no leader yet'));
  const capacity = new CapacityGuard({
    directory,
    sql: { run },
    storage: { setCapacity: async () => undefined },
    isNodeStopped: () => false,
    logger,
  });
  await expect.poll(() => run).toHaveBeenCalled();
  await expect.poll(() => capacity.bytes).toBeGreaterThan(0);
  await capacity.close();
  const space = new BackupSpace({ directory, minimumFreeBytes: 0, logger });
  space.leaveRoomFor(capacity);
  return { directory, automatic, capacity, space, run };
}

describe.runIf(canMount)('the spare space', () => {
  it("excludes the leader's limit, although no poll has succeeded yet", async () => {
    const [first, second] = [await member(80), await member(120)];

    expect((await first.space.usableIn(first.automatic)) / MIB).toBeLessThanOrEqual(128 - 80);
    await expect(second.space.store(second.automatic, MIB, async () => {})).rejects.toThrow(
      'The backup was skipped',
    );
  });

  it("excludes the leader's limit, although it arrives only during the backup", async () => {
    const { space, automatic, run } = await member(120);
    run.mockRejectedValueOnce(new Error('There is still no leader'));
    const write = vi.fn<(makeRoom) => Promise<void>>((makeRoom) => makeRoom(MIB));

    await expect(space.store(automatic, MIB, write)).rejects.toThrow('The backup was skipped');
    expect(write).toHaveBeenCalledOnce();
  });

  it('excludes the larger need if the files change during every measurement', async () => {
    const { space, capacity, automatic } = await member(64);
    const before = await space.usableIn(automatic);
    const needed = await capacity.measureNeededFree();
    let calls = 0;
    vi.spyOn(capacity, 'measureNeededFree').mockImplementation(async () => {
      calls += 1;
      if (calls > 100) throw new Error('The measurement does not end');
      return needed + (calls % 2) * 8 * MIB;
    });

    expect(await space.usableIn(automatic)).toBe(before - 8 * MIB);
  });

  it('does not shrink if the node allocates its segments during the measurement', async () => {
    const { space, capacity, directory, automatic } = await member(80);
    const before = await space.usableIn(automatic);
    const measure = capacity.measureNeededFree.bind(capacity);
    vi.spyOn(capacity, 'measureNeededFree').mockImplementationOnce(async () => {
      const needed = await measure();
      for (const number of [1, 2, 3]) add(directory, `open-${number}`, 8);
      return needed;
    });

    expect(await space.usableIn(automatic)).toBe(before);
  });

  it('keeps the automatic backups when a snapshot takes the space that was left for it', async () => {
    const { space, directory, automatic } = await member(64);
    const names = ['backup-2020-01-01.mcb', 'backup-2020-01-02.mcb'];
    for (const name of names) add(automatic, name, 6);
    await space.store(automatic, 0, (makeRoom) => makeRoom(0));

    add(directory, SNAPSHOT, 32);
    await space.reclaim(await readSpace(directory));

    expect(await readdir(automatic)).toEqual(names);
  });

  it('keeps the older backups if a deleted snapshot has not freed its space yet', async () => {
    const { space, directory, automatic } = await member(64, 24);
    const names = ['backup-2020-01-01.mcb', 'backup-2020-01-02.mcb'];
    for (const name of names) add(automatic, name, 5);
    await using _reader = await open(path.join(directory, SNAPSHOT));
    await rm(path.join(directory, SNAPSHOT));

    await space.store(automatic, 5 * MIB, (makeRoom) => makeRoom(5 * MIB));

    expect(await readdir(automatic)).toEqual(names);
  });

  it('keeps the older backups if the disk fills just before they would be deleted', async () => {
    const { space, capacity, automatic } = await member(64);
    add(automatic, 'backup-2020-01-01.mcb', 5);
    await capacity.loadLimit();
    const { neededFree } = capacity;
    vi.spyOn(capacity, 'neededFree', 'get').mockImplementationOnce(() => {
      add(path.dirname(automatic), 'other', 60);
      return neededFree;
    });

    await expect(space.store(automatic, MIB, (makeRoom) => makeRoom(MIB))).rejects.toThrow(
      'The backup was skipped',
    );
    expect(await readdir(automatic)).toHaveLength(1);
  });

  it('keeps the only backup for segments that a node without a leader does not allocate', async () => {
    const { space, directory, automatic } = await member(64);
    add(automatic, 'backup-2020-01-01.mcb', 12);
    add(directory, 'other', 96);

    await space.open();

    expect(await readdir(automatic)).toHaveLength(1);
  });
});
