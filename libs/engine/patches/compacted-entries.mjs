/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Skip entries that a snapshot has replaced',
  reason:
    'A leader without a snapshot sends its log from index 1 until it gets a response. A follower that had ' +
    'taken a snapshot in between took the dropped entries for new ones, and aborted.',
  tests: ['libs/dqlite/test/engine/snapshots.integration.spec.ts'],
  suitsUpstream: true,
  edits: [
    {
      file: 'src/raft/replication.c',
      find: '} else if (local_term == 0) {',
      replace: '} else if (local_term == 0 && entry_index > logSnapshotIndex(r->log)) {',
    },
  ],
};
