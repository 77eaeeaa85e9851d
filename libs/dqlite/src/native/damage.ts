/** Errors of a node whose files cannot be used. */
import { join } from 'node:path';
import { DqliteError, errorMessage } from '../errors/index.js';
import { lacksDirectIo, lacksInodes } from './file-system.js';

/** What is wrong with a file. The name is empty if the fault concerns the whole directory. */
export interface FileFault {
  readonly file: string;
  readonly reason: string;
}

/** The remedy, to be appended to a sentence that names the file or the directory. */
export const CORRUPTION_ADVICE =
  'remove this node from the cluster and rejoin it with an empty directory, or, if it is the only node, ' +
  'bootstrap a new cluster and restore a backup';

export const INODE_SHORTAGE =
  'its file system has too few free inodes; delete files that are not needed, and check with df -i';
const NO_DIRECT_IO =
  'its file system does not support direct I/O, which dqlite needs; use a file system such as ext4 or XFS';

/** Raft error codes that libdqlite returns without a message. */
const RAFT_ERRORS: Readonly<Record<number, string>> = {
  6: 'a Raft file in it is malformed',
  12: 'a Raft file in it is corrupt',
  18: 'reading or writing it failed',
  19: 'it does not exist',
  20: 'it is not a writable directory',
  22: 'its file system is full',
};

/** Explains why libdqlite cannot use `directory`, from its error code and its message, if any. */
export function unusableDirectory(directory: string, code: number, detail: string | null): string {
  if (lacksDirectIo(directory)) return `the directory ${directory} cannot be used: ${NO_DIRECT_IO}`;
  if (lacksInodes(directory)) return `the directory ${directory} cannot be used: ${INODE_SHORTAGE}`;
  const why = [RAFT_ERRORS[code], detail].filter(Boolean).join('; ') || `code ${code}`;
  // libdqlite probes the file system before it reads a file, so such a failure says nothing about damage.
  const advice = why.includes('probe') ? '' : `; if its files are damaged, ${CORRUPTION_ADVICE}`;
  return `the directory ${directory} cannot be used (${why})${advice}`;
}

export function describeFault(directory: string, { file, reason }: FileFault): string {
  return `${join(directory, file)}: ${reason}`;
}

/** Wraps a file system error in an error that names `file`. */
export function fileError(file: string, cause: unknown): DqliteError {
  if (cause instanceof DqliteError) return cause;
  return new DqliteError('STATE_FILES', { file, reason: errorMessage(cause) }, { cause });
}

/** The error of a node that has lost entries or a vote, and must not run under its ID again. */
export function damagedFiles(directory: string, fault: FileFault): DqliteError {
  const [file, reason] = [join(directory, fault.file), `${fault.reason}; ${CORRUPTION_ADVICE}`];
  const error = new DqliteError('STATE_FILES', { file, reason });
  return Object.assign(error, { damage: describeFault(directory, fault) });
}

/** For an error of {@link damagedFiles}, the file and what is wrong with it. */
export function damageOf(error: unknown): string | undefined {
  const hasDamage = typeof error === 'object' && error !== null && 'damage' in error;
  return hasDamage && typeof error.damage === 'string' ? error.damage : undefined;
}
