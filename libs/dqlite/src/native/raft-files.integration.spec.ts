import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { temporaryDirectory } from './node.fixture.js';
import { readSegmentFile } from './raft-files.js';

it('reads a segment that is too large for readFile()', async () => {
  const directory = temporaryDirectory();
  onTestFinished(() => directory.remove());
  const path = join(directory.path, 'open-1');
  const file = await open(path, 'w');
  await file.write('end', 2 ** 31).finally(() => file.close());

  const content = await readSegmentFile(path);

  expect(content.subarray(2 ** 31).toString()).toBe('end');
});
