/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Vote once in a term',
  reason:
    'A leader that is transferring leadership could vote twice in one term, which elects two leaders.',
  tests: ['libs/dqlite/test/faults/safety.integration.spec.ts'],
  suitsUpstream: true,
  edits: [{ file: 'src/raft/election.c', find: ' && !is_transferee) {', replace: ') {' }],
};
