import { mkdir, mkdtemp, open, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { canMount, SmallDisk } from '../../../../dqlite/src/native/small-disk.fixture.js';
import { withScratchDirectory } from '../../state/wipe.js';
import { CapacityMeter } from './capacity-meter.js';

const MIB = 2 ** 20;

it.runIf(canMount)(
  "counts Raft's files and temporary ones as capacity, but no others",
  async () => {
    const root = await mkdtemp(path.join(tmpdir(), 'capacity-'));
    onTestFinished(() => rm(root, { recursive: true }));
    using disk = new SmallDisk(root, 32);
    const database = path.join(disk.path, 'database');
    await mkdir(database);
    await writeFile(path.join(database, 'snapshot-1-2-3'), Buffer.alloc(8 * MIB));
    await writeFile(path.join(database, 'other'), Buffer.alloc(4 * MIB));
    await using backup = await open(path.join(root, 'backup'), 'w');
    await backup.writeFile(Buffer.alloc(2 * MIB));
    await rm(path.join(root, 'backup'));

    await withScratchDirectory(root, 'upload', async (scratch) => {
      await writeFile(path.join(scratch, 'backup'), Buffer.alloc(MIB));
      const meter = new CapacityMeter(database, async () => undefined);
      onTestFinished(() => meter.close());
      meter.unlinkedFiles.add(backup);

      await expect.poll(() => meter.bytes / MIB, { timeout: 10_000 }).toBe(28);
    });
  },
);
