/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Report a committed entry that is not applied',
  reason:
    'A leader that could not apply an entry kept responding, so nothing replaced it. The stall watchdog ' +
    'reads this index.',
  tests: ['libs/engine/builds.integration.spec.ts'],
  suitsUpstream: false,
  files: ['waiting-index.c'],
  edits: [
    {
      file: 'src/raft.h',
      after: '\traft_index last_applied; /* Highest log entry applied to the FSM */\n',
      insert: '\traft_index waiting_index; /* See waiting-index.c. Any thread may read it. */\n',
    },
    {
      file: 'src/raft/raft.c',
      after: '\tr->last_applied = 0;\n',
      insert: '\tr->waiting_index = 0;\n',
    },
    {
      file: 'src/raft/tick.c',
      after: '\trv = tick(r);\n',
      insert: '\tmicrocluster_update_waiting_index(r);\n',
    },
  ],
};
