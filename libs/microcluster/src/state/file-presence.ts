/** Helpers that distinguish a missing file from a file that cannot be accessed. */
import { access, lstat, readFile } from 'node:fs/promises';
import { ifExists } from '@microcluster/dqlite/internal/thrown';
import { decodeText, decodeWithoutLoss } from '../protocol/operator-input/decode-text.js';

/**
 * Whether a file or directory exists at `file`.
 *
 * @throws a system error if that cannot be determined, for example without permission to search the directory
 */
export async function isPresent(file: string): Promise<boolean> {
  return (await ifExists(access(file).then(() => true))) ?? false;
}

/** Whether `file` is a symbolic link, even a dangling one. @throws the same errors as {@link isPresent} */
export async function isLink(file: string): Promise<boolean> {
  return (await ifExists(lstat(file)))?.isSymbolicLink() ?? false;
}

/**
 * The text of `file`, or `undefined` if it does not exist.
 *
 * @throws a system error if it exists but cannot be read
 */
export async function readIfPresent(file: string): Promise<string | undefined> {
  const bytes = await ifExists(readFile(file));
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
  const bytes = await ifExists(readFile(file));
  return bytes && decodeWithoutLoss(bytes, subject);
}
