/** Temporary folders for the generator's tests. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';

export const LIBRARIES = ['cli', 'console', 'dqlite', 'nest', 'services', 'testing', 'tools'];
export const ENGINE = `engine-${process.platform}-${process.arch}`;

/** An empty folder that is removed after the test. */
export function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'microcluster-create-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** A folder with the file names that `npm run pack` writes. Each file contains its package's name. */
export function tarballFolder(names: readonly string[], version: string): string {
  const folder = temporaryFolder();
  for (const name of names)
    writeFileSync(join(folder, `microcluster-${name}-${version}.tgz`), name);
  return folder;
}
