/** Detects that loading a recovery archive would discard entries of this member's log. */
import path from 'node:path';
import type { LogPosition } from '@microcluster/dqlite';
import { hasEntriesMissingFrom } from '@microcluster/dqlite/internal';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { historyOf } from './log-position.js';
import { RECOVERY_ARCHIVE } from './pending-archive.js';

/** A member's log has entries that an archive lacks. */
export interface NewerData {
  readonly member: LogPosition;
  readonly archive: LogPosition;
  /** The archive also has entries that the member lacks, because one of them ran after an earlier recovery. */
  readonly hasDiverged: boolean;
}

/**
 * Compares the Raft files themselves, so the check also covers archives of Go members and of earlier releases.
 *
 * @param unpacked the directory with the files of the archive
 * @returns `undefined` if the archive has all of the member's data
 */
export async function findNewerData(
  stateDir: string,
  unpacked: string,
): Promise<NewerData | undefined> {
  const member = await historyOf(path.join(stateDir, 'database'));
  const archive = await historyOf(unpacked);
  if (!hasEntriesMissingFrom(member, archive)) return undefined;
  return {
    member: member.position,
    archive: archive.position,
    hasDiverged: hasEntriesMissingFrom(archive, member),
  };
}

/** The error with which the member `name` rejects the archive. */
export function newerDataError(stateDir: string, name: string, data: NewerData): MicroclusterError {
  const code = data.hasDiverged ? 'RECOVERY_ARCHIVE_DIVERGED' : 'RECOVERY_ARCHIVE_STALE';
  return new MicroclusterError(code, {
    file: path.join(stateDir, RECOVERY_ARCHIVE),
    name,
    stateDir,
    memberPosition: describe(data.member),
    archivePosition: describe(data.archive),
  });
}

function describe({ term, index }: LogPosition): string {
  return `term ${term}, index ${index}`;
}
