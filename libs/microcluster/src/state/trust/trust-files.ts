/** Reads and writes the trust store's files (protocol.md, "Trust store"). */
import { readdir, readFile, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import { syncDirectory, writeFileAtomic } from '@microcluster/dqlite/internal/atomic-file';
import { isSystemError } from '@microcluster/dqlite/internal/thrown';
import { performance } from '@microcluster/dqlite/internal/timers';
import { z } from 'zod';
import { toError } from '../../errors/causes.js';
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

/** An entry, and the version of the file that it was read from. Times are from `performance.now()`. */
interface CachedEntry {
  readonly entry: TrustEntry;
  readonly version: string;
  readonly firstReadAt: number;
  readonly lastReadAt: number;
}

/** By file name. It lets a change of one member's file cost about the same in a cluster of any size. */
export type TrustFileCache = Map<string, CachedEntry>;

/** Two writes within this many milliseconds may give a file the same timestamps. */
const TIMESTAMP_RESOLUTION_MS = 2_000;

/** Reads every regular file that ends in `.yaml`, and ignores all others. */
export async function readTrustFiles(
  directory: string,
  cache: TrustFileCache = new Map(),
): Promise<TrustFiles> {
  const entries = new Map<string, TrustEntry>();
  const invalidFiles = new Map<string, Error>();
  const files = (await readdir(directory)).filter((it) => STATE_LAYOUT.trustEntry.pattern.test(it));
  const known = new Map(cache);
  cache.clear();
  for (const file of files.toSorted()) {
    try {
      const read = await readEntry(path.join(directory, file), known.get(file));
      if (read === undefined) continue;
      cache.set(file, read);
      entries.set(file, read.entry);
    } catch (error) {
      if (!isSystemError(error, 'ENOENT')) invalidFiles.set(file, toError(error));
    }
  }
  return { entries, invalidFiles };
}

async function readEntry(file: string, cached?: CachedEntry): Promise<CachedEntry | undefined> {
  const stats = await stat(file, { bigint: true });
  if (!stats.isFile()) return undefined;
  const version = [stats.ino, stats.size, stats.mtimeNs, stats.ctimeNs].join();
  const same = cached?.version === version ? cached : undefined;
  if (same && same.lastReadAt - same.firstReadAt > TIMESTAMP_RESOLUTION_MS) return same;
  const now = performance.now();
  const entry = parseTrustFile(decodeText(await readFile(file)));
  return { entry, version, firstReadAt: same?.firstReadAt ?? now, lastReadAt: now };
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
  cache?: TrustFileCache,
): Promise<void> {
  await journal.run(directory, entries, () => applyReplacement(directory, entries, cache));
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
async function applyReplacement(
  directory: string,
  entries: readonly TrustEntry[],
  cache?: TrustFileCache,
): Promise<void> {
  const existing = await readTrustFiles(directory, cache);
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
