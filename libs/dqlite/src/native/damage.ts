/** Messages for a node whose files cannot be used. */

/** The remedy, to be appended to a sentence that names the file or the directory. */
export const CORRUPTION_ADVICE =
  'remove this node from the cluster and rejoin it with an empty directory, or, if it is the only node, ' +
  'bootstrap a new cluster and restore a backup';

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
  const meaning = RAFT_ERRORS[code];
  const what = [meaning, detail === null || detail === '' ? undefined : detail]
    .filter((part) => part !== undefined)
    .join('; ');
  const why = what === '' ? `code ${code}` : what;
  return `the directory ${directory} cannot be used (${why}); if its files are damaged, ${CORRUPTION_ADVICE}`;
}
