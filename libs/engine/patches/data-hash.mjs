/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Hash a database at one log position',
  reason: 'Nodes had no way to compare their copies while writes continued.',
  tests: ['test/disk/verification.e2e-spec.ts'],
  suitsUpstream: false,
  files: ['data-hash.c'],
  edits: [
    {
      file: 'src/raft/replication.c',
      before: '\treq = (struct raft_apply *)getRequest(r, index, RAFT_COMMAND);\n',
      insert: '\tmicrocluster_hash_at_marker(r, buf);\n',
    },
  ],
};
