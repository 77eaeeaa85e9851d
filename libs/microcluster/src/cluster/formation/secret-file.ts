/** Reads the cluster's shared secret. No error contains any of the file's content. */
import { createSecretKey, type KeyObject } from 'node:crypto';
import { readFile, stat } from 'node:fs/promises';
import { isSystemError } from '@microcluster/dqlite/internal/thrown';
import { errorMessage } from '../../errors/causes.js';
import { withFileHint } from '../../errors/file-hint.js';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { MAX_SECRETS } from '../../protocol/formation.js';
import { decodeText } from '../../protocol/operator-input/decode-text.js';
import { quoted } from '../../protocol/operator-input/typed-word.js';

const MAX_FILE_BYTES = 4_096;
const SECRET = /^[0-9a-f]{64}$/i;
const READABLE_BY_OTHERS = 0o004;
const CREATE =
  'copy the file from another machine of the cluster, or create the first one with "microctl secret generate FILE"';

export interface SecretFile {
  /** One secret, or two during a rotation. A key object does not show its bytes when it is logged. */
  readonly secrets: readonly KeyObject[];
  readonly isWorldReadable: boolean;
}

/**
 * Reads one secret per line. Blank lines and lines that start with `#` are ignored.
 *
 * @throws InvalidValueError that names the file and says what to do
 */
export async function readSecretFile(file: string): Promise<SecretFile> {
  const source = `The secret file ${quoted(file)}`;
  const invalid = (problem: string) => new InvalidValueError(`${source} ${problem}`);
  const unreadable = (error: unknown): never => {
    if (isSystemError(error, 'ENOENT')) throw invalid(`does not exist; ${CREATE}`);
    throw invalid(`cannot be read: ${errorMessage(withFileHint(error))}`);
  };
  const status = await stat(file).catch(unreadable);
  // Require a regular file, because every round reads it again.
  if (!status.isFile()) throw invalid('is not a regular file; check the path');
  if (status.size > MAX_FILE_BYTES) throw invalid('is too large for a secret; check the path');
  const lines = decodeText(await readFile(file).catch(unreadable), source).split(/\r\n?|\n/);
  const secrets = new Set<string>();
  for (const [index, line] of lines.map((text) => text.trim()).entries()) {
    if (line === '' || line.startsWith('#')) continue;
    if (!SECRET.test(line)) {
      throw invalid(`must have 64 hexadecimal digits on line ${index + 1}; ${CREATE}`);
    }
    secrets.add(line.toLowerCase());
  }
  if (secrets.size === 0) throw invalid(`is empty; ${CREATE}`);
  if (secrets.size > MAX_SECRETS) {
    throw invalid(`has ${secrets.size} secrets; keep only the current one and the next one`);
  }
  return {
    secrets: [...secrets].map((secret) => createSecretKey(secret, 'hex')),
    isWorldReadable: (status.mode & READABLE_BY_OTHERS) !== 0,
  };
}
