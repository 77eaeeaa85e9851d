/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Discard a log from its end',
  reason:
    "A truncation and a snapshot's installation deleted the oldest segment first. A crash in between left " +
    'a gap, or discarded entries that seemed to continue the log.',
  tests: ['libs/dqlite/test/engine/power-cuts.integration.spec.ts'],
  suitsUpstream: true,
  edits: [
    {
      file: 'src/raft/uv_truncate.c',
      find: 'for (j = i; j < n_segments; j++) {',
      replace: 'for (j = n_segments; j-- > i;) {',
    },
    {
      file: 'src/raft/uv_segment.c',
      find: '&segments[i];\n\t\tif (segment->is_open) {\n\t\t\tbreak;',
      replace:
        '&segments[trailing == 0 ? n - 1 - i : i];\n\t\tif (segment->is_open) {\n\t\t\tcontinue;',
    },
  ],
};
