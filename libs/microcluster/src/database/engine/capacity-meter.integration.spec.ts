import { execFileSync } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { mkdir, mkdtemp, open, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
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

it('closes while a system call hangs', async () => {
  const root = await mkdtemp(path.join(tmpdir(), 'capacity-'));
  onTestFinished(() => rm(root, { recursive: true }));
  const pipe = path.join(root, 'pipe');
  execFileSync('mkfifo', [pipe]);
  // Each call blocks a thread of the pool until the pipe has a writer.
  const blocked = Array.from({ length: 64 }, () => open(pipe, 'r'));
  const [onMeasured, onClosed] = [
    vi.fn<() => Promise<void>>(async () => undefined),
    vi.fn<() => void>(),
  ];
  try {
    void new CapacityMeter(root, onMeasured).close().then(onClosed);
    await expect.poll(() => onClosed, { timeout: 5_000 }).toHaveBeenCalled();
  } finally {
    const writer = openSync(pipe, 'r+');
    for (const file of await Promise.all(blocked)) await file.close();
    closeSync(writer);
  }
  expect(onMeasured).not.toHaveBeenCalled();
});
