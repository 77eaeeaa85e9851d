/** Measures the files whose space the database can get back. */
import { lstat, readdir, stat, type FileHandle } from 'node:fs/promises';
import path from 'node:path';
import { STATE_LAYOUT } from '../../state/layout.js';

const BLOCK_BYTES = 512;

/** The temporary files and the automatic backups in the state directory `root`. */
export async function yieldingFiles(root: string): Promise<string[]> {
  const { scratch, automaticBackups } = STATE_LAYOUT;
  const files: string[] = [];
  for (const folder of await readdir(root)) {
    if (!scratch.pattern.test(folder) && folder !== automaticBackups.name) continue;
    const names = await readdir(path.join(root, folder), { recursive: true }).catch(() => []);
    files.push(...names.map((name) => path.join(root, folder, name)));
  }
  return files;
}

/** What `files` take on the file system of `directory`. */
export async function bytesOn(
  directory: string,
  files: readonly (string | FileHandle)[],
): Promise<number> {
  const { dev } = await stat(directory);
  let bytes = 0;
  // One at a time, so that a hung disk blocks only one thread of the pool.
  for (const file of files) {
    const found = await (typeof file === 'string' ? lstat(file) : file.stat()).catch(
      () => undefined,
    );
    if (found?.dev === dev) bytes += found.blocks * BLOCK_BYTES;
  }
  return bytes;
}
