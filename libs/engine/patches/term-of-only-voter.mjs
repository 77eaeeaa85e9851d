/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Begin a new term when the only voter elects itself',
  reason:
    'A leader sends an entry before it has stored it. After a crash, the only voter could create another entry ' +
    'with the same index and term, and its stand-by then kept the first one.',
  tests: ['libs/dqlite/src/app/only-voter.integration.spec.ts'],
  suitsUpstream: true,
  files: ['term-of-only-voter.c'],
  edits: [
    {
      file: 'src/raft/convert.c',
      after: '\t\ttracef("self elect and convert to leader");\n',
      insert: `\t\trv = microcluster_begin_term(r);
\t\tif (rv != 0) {
\t\t\tconvertSetState(r, RAFT_FOLLOWER);
\t\t\treturn rv;
\t\t}
`,
    },
  ],
};
