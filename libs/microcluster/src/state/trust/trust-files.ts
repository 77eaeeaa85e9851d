/** Reads and writes the trust store's files (protocol.md, "Trust store"). */
import { readdir, readFile, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import { syncDirectory, writeFileAtomic } from '@microcluster/dqlite/internal/atomic-file';
import { z } from 'zod';
import { toError } from '../../errors/causes.js';
import { isSystemError } from '../../errors/system-error.js';
import { decodeText } from '../../protocol/operator-input/decode-text.js';
import { Journal } from '../journal.js';
import { fileNameOf, STATE_LAYOUT } from '../layout.js';
import { jsonFormat } from '../state-file.js';
import { formatTrustFile, parseTrustFile, trustEntry, type TrustEntry } from './trusted-member.js';

const membersSchema = z.array(
  z.object({ name: z.string(), address: z.string(), certificate: z.string() }),
);

/** Holds the complete new member list while the trust store is being replaced. */
const journal = new Journal({
  entry: STATE_LAYOUT.trustJournal,
  format: jsonFormat<readonly TrustEntry[]>(
    membersSchema.transform((members) => members.map(trustEntry)),
    (entries) =>
      JSON.stringify(
        entries.map(({ name, address, certificate }) => ({ name, address, certificate })),
      ),
  ),
  onCorrupt: { action: 'delete' },
});

/** The contents of the trust store directory. */
export interface TrustFiles {
  /** Valid entries by file name. */
  readonly entries: ReadonlyMap<string, TrustEntry>;
  /** The error of each invalid file, by file name. */
  readonly invalidFiles: ReadonlyMap<string, Error>;
}

export function trustFileName(name: string): string {
  return fileNameOf(STATE_LAYOUT.trustEntry, name);
}

/** Reads every regular file that ends in `.yaml`, and ignores all others. */
export async function readTrustFiles(directory: string): Promise<TrustFiles> {
  const entries = new Map<string, TrustEntry>();
  const invalidFiles = new Map<string, Error>();
  for (const file of (await readdir(directory)).toSorted()) {
    if (!STATE_LAYOUT.trustEntry.pattern.test(file)) continue;
    try {
      const location = path.join(directory, file);
      if (!(await stat(location)).isFile()) continue;
      entries.set(file, parseTrustFile(decodeText(await readFile(location))));
    } catch (error) {
      if (isSystemError(error, 'ENOENT')) continue;
      invalidFiles.set(file, toError(error));
    }
  }
  return { entries, invalidFiles };
}

/** Writes the file of one member. */
export async function writeTrustFile(directory: string, entry: TrustEntry): Promise<void> {
  const file = path.join(directory, trustFileName(entry.name));
  await writeFileAtomic(file, formatTrustFile(entry), STATE_LAYOUT.trustEntry.mode);
}

/** Deletes files durably. */
export async function deleteTrustFiles(directory: string, files: Iterable<string>): Promise<void> {
  for (const file of files) await rm(path.join(directory, file), { force: true });
  await syncDirectory(directory);
}

/**
 * Replaces the directory's entries with `entries`, through a journal. After a crash and {@link finishReplacement}, the
 * directory has either all of the old entries or all of the new ones.
 */
export async function replaceTrustFiles(
  directory: string,
  entries: readonly TrustEntry[],
): Promise<void> {
  await journal.run(directory, entries, () => applyReplacement(directory, entries));
}

/**
 * Completes an interrupted replacement, if there is one.
 *
 * @returns the parse error, if the journal was corrupt and has been deleted
 */
export async function finishReplacement(directory: string): Promise<Error | undefined> {
  let parseError: Error | undefined;
  await journal.resume(
    directory,
    (entries) => applyReplacement(directory, entries),
    (error) => {
      parseError = toError(error);
    },
  );
  return parseError;
}

/** Writes the entries that differ, then deletes the files that are not listed. Idempotent. */
async function applyReplacement(directory: string, entries: readonly TrustEntry[]): Promise<void> {
  const existing = await readTrustFiles(directory);
  for (const entry of entries) {
    const current = existing.entries.get(trustFileName(entry.name));
    if (current === undefined || !sameEntry(current, entry)) await writeTrustFile(directory, entry);
  }
  const wanted = new Set(entries.map((entry) => trustFileName(entry.name)));
  const files = [...existing.entries.keys(), ...existing.invalidFiles.keys()];
  const obsolete = files.filter((file) => !wanted.has(file));
  if (obsolete.length > 0) await deleteTrustFiles(directory, obsolete);
}

export function sameEntry(a: TrustEntry, b: TrustEntry): boolean {
  return a.name === b.name && a.address === b.address && a.fingerprint === b.fingerprint;
}
