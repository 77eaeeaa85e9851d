/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Vote before the promotion has arrived',
  reason:
    'A voter that had missed its promotion denied its vote, and never forgot its leader, so two voters of ' +
    "three could not elect a leader. The candidate's configuration decides whose votes count. " +
    'docs/internals/engine.md has the safety argument.',
  tests: ['libs/dqlite/test/engine/membership.integration.spec.ts'],
  suitsUpstream: true,
  edits: [
    {
      file: 'src/raft/election.c',
      find: 'local_server == NULL || local_server->role != RAFT_VOTER',
      replace: 'local_server == NULL',
    },
    {
      file: 'src/raft/recv_request_vote.c',
      find: 'current_leader.id != 0);',
      replace: 'current_leader.id != 0 && !electionTimerExpired(r));',
    },
  ],
};
