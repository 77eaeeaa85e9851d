/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Cancel the promotion of a silent server',
  reason:
    'The promotion of a server that had just failed blocked every membership change for 50 s. A server ' +
    'that is receiving a snapshot is exempt, because it cannot respond meanwhile.',
  tests: ['libs/dqlite/test/engine/membership.integration.spec.ts'],
  suitsUpstream: true,
  files: ['silent-promotee.inc.h'],
  edits: [
    {
      file: 'src/raft/tick.c',
      before: '/* Apply time-dependent rules for leaders',
      insert: '#include "../../microcluster/silent-promotee.inc.h"\n\n',
    },
    {
      file: 'src/raft/tick.c',
      after: '\traft_time now = r->io->time(r->io);\n\tdqlite_assert(r->state == RAFT_LEADER);\n',
      insert: '\tbool is_silent = microcluster_is_promotee_silent(r, now);\n',
    },
    {
      file: 'src/raft/tick.c',
      before: 'round_duration > r->max_catch_up_round_duration;',
      insert: 'is_silent || ',
    },
  ],
};
