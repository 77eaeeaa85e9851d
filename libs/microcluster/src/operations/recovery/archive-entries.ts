/** Decides which entries of a recovery archive to extract into the database directory. */
import { isRaftFile } from '@microcluster/dqlite/internal';
import { STATE_LAYOUT } from '../../state/layout.js';

/** An entry's metadata. */
export interface ArchiveEntry {
  readonly path: string;
  /** The type name that the `tar` package uses, such as `File`, `Directory` or `SymbolicLink`. */
  readonly type: string;
}

/** The files that an archive contains in addition to the Raft files (protocol.md, "Recovery"). */
export const ARCHIVED_METADATA_FILES: readonly string[] = ['cluster.yaml', 'recovery.yaml'];

/**
 * - `keep`: a file that belongs to the database.
 * - `skip`: harmless and unnecessary, such as the directory itself or a file from another release.
 * - `reject`: something that a genuine recovery archive never contains.
 */
export type EntryDecision =
  | { readonly kind: 'keep'; readonly name: string }
  | { readonly kind: 'skip' }
  | { readonly kind: 'reject'; readonly reason: string };

/** The database directory is flat, so any entry in a subdirectory is rejected. */
export function decideEntry({ path, type }: ArchiveEntry): EntryDecision {
  if (path.includes('..')) return reject(`its entry "${path}" points outside the directory`);
  if (path.startsWith('/') || path.includes('\\') || path.includes('\0')) {
    return reject(`its entry "${path}" is not a relative file name`);
  }
  const name = path.replace(/^(\.\/)+/, '').replace(/(?<!\/)\/+$/, '');
  if (type === 'Directory') {
    return name === '' || name === '.'
      ? { kind: 'skip' }
      : reject(`it contains a directory, "${path}"`);
  }
  if (!FILE_TYPES.has(type)) return reject(`its entry "${path}" is a ${type}, not a regular file`);
  if (name.includes('/')) return reject(`its entry "${path}" is in a subdirectory`);
  return isArchived(name) ? { kind: 'keep', name } : { kind: 'skip' };
}

/** Whether a file of the database directory belongs in the archive. The record of lost members is optional. */
export function isArchived(name: string): boolean {
  return (
    ARCHIVED_METADATA_FILES.includes(name) ||
    name === STATE_LAYOUT.lostMembers.name ||
    isRaftFile(name)
  );
}

const FILE_TYPES = new Set(['File', 'OldFile', 'ContiguousFile']);

function reject(reason: string): EntryDecision {
  return { kind: 'reject', reason };
}
