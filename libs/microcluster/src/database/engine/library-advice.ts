/** What an operator is told about the library in the database process, in the log and by the doctor. */
import type { LibraryProfile } from '@microcluster/dqlite';

/** The package is named after the member's platform, which the doctor on another machine does not know. */
export const INSTALL_PINNED_ENGINE =
  "Install the package @microcluster/engine-linux-<arch> that 'npm run pack' writes, unset MICROCLUSTER_LIBDQLITE, and restart the daemon";

/** For example `libdqlite 1.18.7 (pinned)`. */
export function libraryLabel({
  name,
  version,
  isPinned,
}: Pick<LibraryProfile, 'name' | 'version' | 'isPinned'>): string {
  return `${name} ${version}${isPinned ? ' (pinned)' : ''}`;
}
