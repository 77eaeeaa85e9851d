import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { temporaryDirectory } from '../../native/node.fixture.js';
import { canMount, SmallDisk } from '../../native/small-disk.fixture.js';
import { setDamagedFilesAside } from './damaged-files.js';

it.runIf(canMount).each([
  { mebibytes: 8, kept: ['open-1', 'snapshot-1-2-3', 'snapshot-1-2-3.meta'] },
  { mebibytes: 2, kept: ['open-1', 'snapshot-1-2-3.meta'] },
])('keeps $kept of the damaged files on a disk of $mebibytes MiB', async ({ mebibytes, kept }) => {
  const directory = temporaryDirectory();
  onTestFinished(() => directory.remove());
  using disk = new SmallDisk(directory.path, mebibytes);
  for (const name of ['info.yaml', 'open-1', 'snapshot-1-2-3.meta'])
    writeFileSync(join(disk.path, name), '');
  writeFileSync(join(disk.path, 'snapshot-1-2-3'), Buffer.alloc(2 ** 20));

  // The second call is that of a start after a crash.
  await setDamagedFilesAside(disk.path, 7n);
  await setDamagedFilesAside(disk.path, 7n);

  expect(readdirSync(disk.path).toSorted()).toEqual(['damaged.7', 'info.yaml', 'node.lock']);
  expect(readdirSync(join(disk.path, 'damaged.7')).toSorted()).toEqual(kept);
});
