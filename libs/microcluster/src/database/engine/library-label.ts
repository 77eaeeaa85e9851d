/** Describes the libdqlite build in the database process, for the log and the doctor. */
import type { LibraryProfile } from '@microcluster/dqlite';

/** For example `libdqlite 1.18.7 (pinned)` or `libdqlite 1.18.9 (patched, untested)`. */
export function libraryLabel({
  name,
  version,
  isPinned,
  isUntested = false,
}: Pick<LibraryProfile, 'name' | 'version' | 'isPinned' | 'isUntested'>): string {
  if (isUntested) return `${name} ${version} (patched, untested)`;
  return `${name} ${version}${isPinned ? ' (pinned)' : ''}`;
}
