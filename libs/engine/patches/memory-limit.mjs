/** @type {import('../series.mjs').Patch} */
export default {
  title: "Limit transactions and the log to the nodes' memory",
  reason:
    'A leader accepted a transaction of any size, which then got every node killed, also at each restart. ' +
    'A node kept a large entry in memory until its second snapshot, and loaded it at each start until then.',
  tests: ['libs/dqlite/test/engine/memory.integration.spec.ts'],
  suitsUpstream: false,
  files: ['memory-limit.c'],
  edits: [
    {
      file: 'src/raft/log.h',
      after: '\traft_index offset;  /* Index of first entry is offset+1. */\n',
      insert: '\tuint64_t bytes;     /* The size of the entries. */\n',
    },
    {
      file: 'src/raft/log.c',
      after: '\tlog->offset = 0;\n',
      insert: '\tlog->bytes = 0;\n',
    },
    {
      file: 'src/raft/log.c',
      after: '\t\t\tentry->batch = slot->batch;\n',
      insert: '\t\t\tl->bytes += slot->buf.len;\n',
    },
    {
      file: 'src/raft/log.c',
      after: '\tentry->is_local = is_local;\n',
      insert: '\tl->bytes += buf.len;\n',
    },
    ...[
      '\t\tunref = refsDecr(l, entry->term, start + n',
      '\t\tunref = refsDecr(l, entry->term, l->offset',
    ].map((before) => ({
      file: 'src/raft/log.c',
      before,
      insert: '\t\tl->bytes -= entry->buf.len;\n',
    })),
    {
      file: 'src/raft/uv.c',
      before: '\t\tif (segments != NULL) {\n\t\t\tif (segments[0].is_open) {',
      insert: '\t\tmicrocluster_skip_segments(uv, *snapshot, segments, &n_segments);\n',
    },
    {
      file: 'src/vfs.c',
      before: '\tif (sqlite3_stricmp(pragma_name, "delete_database") == 0) {',
      insert: `\tif (sqlite3_stricmp(pragma_name, "microcluster_memory_usage") == 0) {
\t\tfcntl[0] = microcluster_describe_memory((struct microcluster_storage *)&f->vfs->config->storage);
\t\treturn SQLITE_OK;
\t}
`,
    },
  ],
};
