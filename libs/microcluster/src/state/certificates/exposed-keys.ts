/**
 * Detects private keys that other users can read. An exposed key stays on record until it is rotated, because fixing
 * the file's mode does not revoke copies.
 */
import { createPrivateKey } from 'node:crypto';
import { readdir, readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import { writeFileAtomic } from '@microcluster/dqlite/internal/atomic-file';
import { isSystemError } from '@microcluster/dqlite/internal/thrown';
import { z } from 'zod';
import { hintFor } from '../../errors/hints.js';
import type { EventLogger } from '../../errors/log-events.js';
import { decodeText } from '../../protocol/operator-input/decode-text.js';
import {
  certificateBlocks,
  certificatesIn,
  holdsPrivateKey,
  privateKeyIn,
} from '../../protocol/pem.js';
import { isLink, isPresent, readIfPresent } from '../file-presence.js';
import { STATE_LAYOUT } from '../layout.js';
import { readersOf } from '../insecure-paths.js';
import { jsonFormat, StateFile } from '../state-file.js';
import { publicKeyIdOf } from './inspect.js';

const GROUP_AND_OTHERS = 0o077;

const recordsSchema = z.array(
  z.object({
    /** `server`, `cluster`, or an additional server's name. */
    name: z.string(),
    /** Identifies the key; see `publicKeyIdOf`. */
    key: z.string(),
    /** The file that exposed it. */
    file: z.string(),
  }),
);
type ExposureRecords = z.output<typeof recordsSchema>;
type Log = Pick<EventLogger, 'warn'>;

const exposedKeysFile = new StateFile({
  entry: STATE_LAYOUT.exposedKeys,
  format: jsonFormat(recordsSchema),
  // Ignore a damaged file, because the next check finds every key that is still readable.
  onCorrupt: { action: 'ignore', includeReadErrors: true },
});

/** A key that is still in use although other users may have a copy. */
export interface ExposedKey {
  /** `server`, `cluster`, or an additional server's name. */
  readonly name: string;
  /** The file that exposed it. */
  readonly file: string;
}

/**
 * Logs a warning, with a fix, for each key file that other users can read or write, and records the readable ones. Also
 * detects a private key inside a certificate file, which is public, and removes it from that file if possible.
 */
export async function warnAboutReadableKeys(stateDir: string, logger: Log): Promise<void> {
  await recordReadableKeys(stateDir, logger);
  for (const file of await filesIn(stateDir)) {
    if (file.endsWith('.key')) await checkMode(file, logger);
    else if (/\.(crt|ca)$/.test(file)) await removeEmbeddedKey(stateDir, file, logger);
  }
}

/** Records the keys that other users can read now. Call this before fixing file modes. Never rejects. */
export async function recordReadableKeys(stateDir: string, logger: Log): Promise<void> {
  try {
    for (const file of await filesIn(stateDir)) {
      if (!file.endsWith('.key') || (await readersOf(stateDir, file)) === undefined) continue;
      await recordKeyFile(stateDir, file, await readFile(file, 'utf8'));
    }
  } catch (error) {
    // Only warn, so that a full disk, for example, does not fail the startup or the request.
    logger.warn({ event: 'exposed-key-not-remembered', error });
  }
}

/** The recorded keys that have not been rotated yet. */
export async function exposedKeys(stateDir: string): Promise<ExposedKey[]> {
  const records = await stillInUse(stateDir, await readRecords(stateDir));
  return records.map(({ name, file }) => ({ name, file }));
}

/**
 * Records that `file` exposed the private key of `name`. Does nothing if `pem` cannot be parsed.
 *
 * @param pem the key or its certificate
 */
async function recordExposedKey(
  stateDir: string,
  { name, file }: ExposedKey,
  pem: string,
): Promise<void> {
  const key = publicKeyIdOf(pem);
  const records = await readRecords(stateDir);
  if (
    key === undefined ||
    records.some((candidate) => candidate.key === key && candidate.file === file)
  )
    return;
  const current = await stillInUse(stateDir, records);
  // Give the file the owner of the database directory, because the doctor may run as root, and the daemon must read it.
  const { uid, gid } = await stat(path.join(stateDir, 'database')).catch(() => stat(stateDir));
  await exposedKeysFile.write(stateDir, [...current, { name, key, file }], { uid, gid });
}

/** Filters by certificate rather than by key, because any account that runs the doctor can read certificates. */
async function stillInUse(stateDir: string, records: ExposureRecords): Promise<ExposureRecords> {
  const found: ExposureRecords = [];
  for (const candidate of records) {
    const isTopLevel = candidate.name === 'server' || candidate.name === 'cluster';
    const directory = isTopLevel ? stateDir : path.join(stateDir, 'certificates');
    const certificate = await readIfPresent(path.join(directory, `${candidate.name}.crt`));
    if (certificate !== undefined && publicKeyIdOf(certificate) === candidate.key)
      found.push(candidate);
  }
  return found;
}

async function readRecords(stateDir: string): Promise<ExposureRecords> {
  return (await exposedKeysFile.read(stateDir)) ?? [];
}

/** The entries of both key directories, without dangling links. */
async function filesIn(stateDir: string): Promise<string[]> {
  const directories = [stateDir, path.join(stateDir, 'certificates')];
  const names = await Promise.all(directories.map((directory) => readdir(directory)));
  const files = directories.flatMap((directory, at) =>
    (names[at] ?? []).map((name) => path.join(directory, name)),
  );
  const exists = await Promise.all(files.map(isPresent));
  return files.filter((_, index) => exists[index]);
}

function recordKeyFile(stateDir: string, file: string, pem: string): Promise<void> {
  return recordExposedKey(stateDir, { name: path.parse(file).name, file }, pem);
}

async function checkMode(file: string, logger: Log): Promise<void> {
  const { mode } = await stat(file);
  if ((mode & GROUP_AND_OTHERS) === 0) return;
  const todo = hintFor('KEY_FILE_READABLE');
  logger.warn({ event: 'private-key-exposed', file, mode: (mode & 0o777).toString(8), todo });
}

/**
 * Removes a private key from a certificate file, but only if the `.key` file holds the same key. Otherwise this could
 * be the only copy. The target of a link is never changed, because another program manages it.
 */
async function removeEmbeddedKey(stateDir: string, file: string, logger: Log): Promise<void> {
  const text = decodeText(await readFile(file));
  if (!holdsPrivateKey(text)) return;
  const { mode } = await stat(file);
  if (await isLink(file)) {
    if ((mode & GROUP_AND_OTHERS) === 0) return;
    const todo = hintFor('KEY_IN_LINKED_CERTIFICATE');
    logger.warn({ event: 'private-key-exposed', file, mode: (mode & 0o777).toString(8), todo });
    return;
  }
  const key = (await readIfPresent(file.replace(/\.(crt|ca)$/, '.key'))) ?? '';
  const isCopy = certificateBlocks(text).length > 0 && isSameKey(text, key);
  // The key is exposed even if the file was private: members exchanged its text, and the member table stored it.
  if (isCopy) await recordKeyFile(stateDir, file, key);
  const wasRemoved = isCopy && (await replaceIfPossible(file, certificatesIn(text), mode & 0o777));
  const todo = hintFor(wasRemoved ? 'KEY_REMOVED_FROM_CERTIFICATE' : 'KEY_IN_CERTIFICATE');
  logger.warn({ event: 'private-key-exposed', file, mode: (mode & 0o777).toString(8), todo });
}

/**
 * Returns `false` for a read-only or mounted file, as in a container. That must not prevent the daemon from starting.
 */
async function replaceIfPossible(file: string, text: string, mode: number): Promise<boolean> {
  try {
    await writeFileAtomic(file, text, mode);
    return true;
  } catch (error) {
    if (isSystemError(error, 'EROFS') || isSystemError(error, 'EBUSY')) return false;
    throw error;
  }
}

function isSameKey(pem: string, other: string): boolean {
  try {
    return createPrivateKey(privateKeyIn(pem)).equals(createPrivateKey(privateKeyIn(other)));
  } catch {
    return false;
  }
}
