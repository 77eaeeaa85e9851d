/** Checks the path of a file that a command is about to write. */
import { lstat, stat } from 'node:fs/promises';
import path from 'node:path';

/**
 * @returns whether the file exists
 * @throws Error if its directory is missing, or if it is not a regular file. A rename would replace even a device.
 */
export async function checkOutputFile(file: string): Promise<boolean> {
  const existing = await lstat(file).catch(() => undefined);
  if (file === '-' || file === '' || file.endsWith('/') || existing?.isFile() === false) {
    throw new Error(`Cannot write "${file}". Pass the name of a regular file`);
  }
  const directory = path.dirname(file);
  if ((await stat(directory).catch(() => undefined))?.isDirectory() !== true) {
    throw new Error(`Cannot write "${file}", because there is no directory "${directory}"`);
  }
  return existing !== undefined;
}
