/** Decides which entries of a recovery archive become files of the database directory. */
import { isRaftFile } from '@microcluster/dqlite/internal';

/** What an archive says about an entry. */
export interface ArchiveEntry {
  readonly path: string;
  /** As `tar` calls it: `File`, `Directory`, `SymbolicLink`, ... */
  readonly type: string;
}

/** Files beside those of Raft that travel (protocol.md, "Recovery"). */
export const ARCHIVED_METADATA_FILES: readonly string[] = ['cluster.yaml', 'recovery.yaml'];

/**
 * - `keep`: a file that belongs to the database;
 * - `skip`: harmless, and not needed: the directory itself, or a file of another release;
 * - `reject`: no archive of a recovery holds such a thing.
 */
export type EntryDecision =
  | { readonly kind: 'keep'; readonly name: string }
  | { readonly kind: 'skip' }
  | { readonly kind: 'reject'; readonly reason: string };

/** The decision on one entry. The database directory is flat, so that a name with a folder in it is foreign. */
export function decideEntry({ path, type }: ArchiveEntry): EntryDecision {
  if (path.includes('..')) return reject(`its entry "${path}" leaves the directory`);
  if (path.startsWith('/') || path.includes('\\') || path.includes('\0')) {
    return reject(`its entry "${path}" is no name in the directory`);
  }
  const name = path.replace(/^(\.\/)+/, '').replace(/\/+$/, '');
  if (type === 'Directory') {
    return name === '' || name === '.' ? { kind: 'skip' } : reject(`it holds a folder, "${path}"`);
  }
  if (!FILE_TYPES.has(type)) return reject(`its entry "${path}" is no file but a ${type}`);
  if (name.includes('/')) return reject(`its entry "${path}" is in a folder`);
  const isWanted = ARCHIVED_METADATA_FILES.includes(name) || isRaftFile(name);
  return isWanted ? { kind: 'keep', name } : { kind: 'skip' };
}

const FILE_TYPES = new Set(['File', 'OldFile', 'ContiguousFile']);

function reject(reason: string): EntryDecision {
  return { kind: 'reject', reason };
}
