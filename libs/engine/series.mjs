/** Our changes to libdqlite and SQLite. Each is a file in patches/. */

/**
 * The anchor (`find`, `before` or `after`) must occur exactly once in its file, so that a release that has changed there
 * fails the build.
 *
 * @typedef {{file: string} & ({find: string, replace: string} | {before: string, insert: string} |
 *   {after: string, insert: string})} Edit
 */

/**
 * @typedef {object} Patch
 * @property {string} title
 * @property {string} reason
 * @property {readonly string[]} tests its test files, relative to the repository. A test in C, or a report whose
 *   reproduction serves as one, is followed by the file that runs it.
 * @property {boolean} suitsUpstream false if it serves only this project's client, supervisor or build
 * @property {readonly string[]} [files] the files of c/ that it adds to the folder microcluster/ of the tree
 * @property {readonly Edit[]} [edits]
 */

/** In the order in which they are applied. */
const NAMES = [
  'build',
  'one-vote-per-term',
  'term-of-only-voter',
  'pre-vote-term',
  'vote-before-promotion',
  'silent-promotee',
  'compacted-entries',
  'snapshot-while-busy',
  'raft-message-size',
  'no-automatic-checkpoint',
  'publish-before-unlock',
  'wal-index-order',
  'spilled-frames',
  'shrunk-database',
  'page-at-one-gib',
  'exec-with-returning',
  'interrupt-abandoned',
  'finish-abandoned-query',
  'unread-result',
  'recompiled-columns',
  'allowed-pragmas',
  'wal-pages-pragma',
  'checkpoint-connection',
  'shared-commits',
  'read-only-statements',
  'waiting-index',
  'local-reads',
  'snapshot-policy',
  'disk-space',
  'close-after-rejection',
  'blank-free-pages',
  'capacity',
  'exit-on-error',
  'delete-newest-first',
  'barrier-queue',
  'log-record',
  'write-progress',
  'rewrite-files',
  'data-hash',
  'flow-control',
  'replication-report',
  'backtrace',
  'no-crash-trace',
  'faster-checksum',
  'follower-connection',
  'loop-thread',
  'priority',
  'read-threads',
  'wal-limit',
  'write-in-pieces',
  'move-pages',
  'stream-snapshots',
  'memory-limit',
  'admit-transactions',
];

/** @type {(names: string[]) => Promise<readonly (Patch & {name: string})[]>} */
const load = (names) =>
  Promise.all(
    names.map(async (name) => ({ name, ...(await import(`./patches/${name}.mjs`)).default })),
  );

export const SERIES = await load(NAMES);

/** Applied to SQLite's amalgamation. */
export const SQLITE_SERIES = await load(['skip-free-pages', 'keep-rowids']);
