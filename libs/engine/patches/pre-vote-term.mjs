/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Return the current term with a rejected pre-vote',
  reason:
    "A rejected pre-vote echoed the candidate's term. A candidate with the newest log and an old term " +
    'then never learned the current term, and no other voter could win either.',
  tests: ['libs/dqlite/test/faults/liveness.integration.spec.ts'],
  suitsUpstream: true,
  edits: [
    {
      file: 'src/raft/recv_request_vote.c',
      find: 'if (args->pre_vote) {\n\t\tresult->term',
      replace: 'if (args->pre_vote && args->term > r->current_term) {\n\t\tresult->term',
    },
  ],
};
