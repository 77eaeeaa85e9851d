/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Begin a new term when the only voter elects itself',
  reason:
    'A leader sends an entry before it has stored it. After a crash, the only voter could create another entry ' +
    'with the same index and term, and its stand-by then kept the first one.',
  tests: ['libs/dqlite/src/app/only-voter.integration.spec.ts'],
  suitsUpstream: true,
  edits: [
    {
      file: 'src/raft/convert.c',
      after: '\t\ttracef("self elect and convert to leader");\n',
      insert: `\t\tif (r->storage != NULL) {
\t\t\trv = r->io->set_term(r->io, r->current_term + 1);
\t\t\tif (rv == 0) {
\t\t\t\tr->current_term++;
\t\t\t\tr->voted_for = 0;
\t\t\t\trv = r->io->set_vote(r->io, r->id);
\t\t\t}
\t\t\t/* A node without peers must also start if its disk is full. */
\t\t\tif (rv != 0 && r->configuration.n > 1) {
\t\t\t\tconvertSetState(r, RAFT_FOLLOWER);
\t\t\t\treturn rv;
\t\t\t}
\t\t\tr->voted_for = r->id;
\t\t}
`,
    },
  ],
};
