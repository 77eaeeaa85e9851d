/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Record no crash trace',
  reason:
    "Every trace point made a system call, for a record that only a build with upstream's backtraces can " +
    'print.',
  tests: ['libs/dqlite/src/process/pinned-engine.spec.ts'],
  suitsUpstream: false,
  edits: [{ file: 'src/tracing.h', find: '\t\tCRASH_TRACE(__VA_ARGS__); ', replace: '' }],
};
