/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Build without autotools, and identify the build',
  reason:
    'The engine is built on machines that have only a C compiler and make. The loader recognizes it by an ' +
    'exported function.',
  tests: ['libs/dqlite/src/process/pinned-engine.spec.ts'],
  suitsUpstream: false,
  files: ['Makefile', 'additions.h', 'staging.h', 'identity.c'],
};
