/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Write a large batch in pieces',
  reason:
    'A node copied each batch into an aligned buffer, and kept that buffer until it closed the segment. A ' +
    'large transaction therefore needed its size in memory once more.',
  tests: ['libs/dqlite/test/engine/memory.integration.spec.ts'],
  suitsUpstream: true,
  files: ['write-in-pieces.inc.h'],
  edits: [
    {
      file: 'src/raft/uv_append.c',
      before: '\tuv_buf_t buf;                   /* Write buffer for current write */\n',
      insert: `\tstruct microcluster_unwritten {
\t\tconst struct raft_entry *entries;
\t\tunsigned count;
\t\tsize_t offset; /* In the first entry. */
\t} unwritten;
`,
    },
    {
      file: 'src/raft/uv_append.c',
      before: 'static void append_done(',
      insert: '#include "../../microcluster/write-in-pieces.inc.h"\n\n',
    },
    {
      file: 'src/raft/uv_append.c',
      find: 'uvSegmentBufferAppend(&segment->pending, ',
      replace: 'microcluster_encode_batch(segment, ',
    },
    {
      file: 'src/raft/uv_append.c',
      find: 'static void uvAliveSegmentWriteCb(struct UvWriterReq *write, const int status)',
      replace: 'static void uvAliveSegmentWriteCb(struct UvWriterReq *write, int status)',
    },
    {
      file: 'src/raft/uv_append.c',
      after: '\tdqlite_assert(s->buf.len >= uv->block_size);\n',
      insert: '\n\tif (microcluster_write_next_piece(s, &status)) {\n\t\treturn;\n\t}\n',
    },
    {
      file: 'src/raft/uv_append.c',
      after: '\tuvSegmentBufferInit(&s->pending, uv->block_size);\n',
      insert: '\ts->unwritten.count = 0;\n',
    },
  ],
};
