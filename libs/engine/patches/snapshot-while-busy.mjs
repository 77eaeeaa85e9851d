/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Reject a snapshot while taking one',
  reason:
    "A follower ignored the leader's snapshot while it took its own, and the leader sent it again only " +
    'after 30 s. After a rejection, the leader sends it with the next heartbeat.',
  tests: ['libs/dqlite/test/engine/snapshots.integration.spec.ts'],
  suitsUpstream: true,
  edits: [
    {
      file: 'src/raft/replication.c',
      before: '\t/* If we are taking a snapshot ourselves or installing',
      insert: '\tif (r->snapshot.pending.term != 0) {\n\t\treturn 0;\n\t}\n\n',
    },
  ],
};
