/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Remove the limit on the size of a Raft message',
  reason:
    'A database above 500 MiB could not be sent to a new member, nor be restored. Release 1.11 has no ' +
    'such limit.',
  tests: ['libs/dqlite/src/process/pinned-engine.spec.ts'],
  suitsUpstream: true,
  edits: [
    {
      file: 'src/raft/uv_recv.c',
      find: '(500 * 1024 * 1024) /* 500 MiB */',
      replace: '(SIZE_MAX / 2)',
    },
  ],
};
