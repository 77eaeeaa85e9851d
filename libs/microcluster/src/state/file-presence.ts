/** Helpers that distinguish a missing file from a file that cannot be accessed. */
import { access, lstat, readFile } from 'node:fs/promises';
import { isSystemError } from '../errors/system-error.js';
import { decodeText, decodeWithoutLoss } from '../protocol/operator-input/decode-text.js';

/**
 * Whether a file or directory exists at `file`.
 *
 * @throws a system error if that cannot be determined, for example without permission to search the directory
 */
export async function isPresent(file: string): Promise<boolean> {
  try {
    await access(file);
    return true;
  } catch (error) {
    if (isSystemError(error, 'ENOENT')) return false;
    throw error;
  }
}

/** Whether `file` is a symbolic link, even a dangling one. @throws the same errors as {@link isPresent} */
export async function isLink(file: string): Promise<boolean> {
  try {
    return (await lstat(file)).isSymbolicLink();
  } catch (error) {
    if (isSystemError(error, 'ENOENT')) return false;
    throw error;
  }
}

/**
 * The text of `file`, or `undefined` if it does not exist.
 *
 * @throws a system error if it exists but cannot be read
 */
export async function readIfPresent(file: string): Promise<string | undefined> {
  const bytes = await readBytesIfPresent(file);
  return bytes && decodeText(bytes);
}

/**
 * Like {@link readIfPresent}, but rejects invalid encodings. Use it for text that will be stored.
 *
 * @param subject how the error message refers to the file
 * @throws InvalidValueError if decoding would lose characters
 */
export async function readWithoutLossIfPresent(
  file: string,
  subject: string = file,
): Promise<string | undefined> {
  const bytes = await readBytesIfPresent(file);
  return bytes && decodeWithoutLoss(bytes, subject);
}

async function readBytesIfPresent(file: string): Promise<Buffer | undefined> {
  try {
    return await readFile(file);
  } catch (error) {
    if (isSystemError(error, 'ENOENT')) return undefined;
    throw error;
  }
}
