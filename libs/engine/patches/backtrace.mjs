/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Write a backtrace on a fatal signal',
  reason: 'A segmentation fault left no diagnostic.',
  tests: ['libs/microcluster/src/database/engine/log-database-process.integration.spec.ts'],
  suitsUpstream: false,
  files: ['backtrace.c'],
};
