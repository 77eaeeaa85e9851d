import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../../../engine/support/folder.fixture.js';
import { findLibrary } from './library.js';

it("reports the loader's error if no library can be loaded", async () => {
  const file = join(await temporaryFolder(), 'libdqlite.so.0');
  await writeFile(file, 'truncated');

  expect(() => findLibrary({ MICROCLUSTER_LIBDQLITE: file })).toThrow(
    `${file}; the first failed with: file too short`,
  );
});
