/** Reads files that may not exist. */
import { readFile } from 'node:fs/promises';
import { isSystemError } from '../../errors/system-error.js';

/** The text of `file`, or `undefined` if it does not exist. */
export async function readIfExists(file: string): Promise<string | undefined> {
  return (await readBytesIfExists(file))?.toString('utf8');
}

/** The contents of `file`, or `undefined` if it does not exist. */
export async function readBytesIfExists(file: string): Promise<Buffer | undefined> {
  try {
    return await readFile(file);
  } catch (error) {
    if (isSystemError(error, 'ENOENT')) return undefined;
    throw error;
  }
}
