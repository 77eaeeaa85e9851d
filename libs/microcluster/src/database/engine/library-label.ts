/** Describes the libdqlite build in the database process, for the log and the doctor. */
import type { LibraryProfile } from '@microcluster/dqlite';

/** For example `libdqlite 1.18.7 (pinned)`. */
export function libraryLabel({
  name,
  version,
  isPinned,
}: Pick<LibraryProfile, 'name' | 'version' | 'isPinned'>): string {
  return `${name} ${version}${isPinned ? ' (pinned)' : ''}`;
}
