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
      file: 'src/raft/tick.c',
      before: '\tmicrocluster_snapshot_if_due(r);\n',
      insert: '\tmicrocluster_measure_memory(r);\n',
    },
    {
      file: 'src/raft/uv.c',
      before: '\t\tif (segments != NULL) {\n\t\t\tif (segments[0].is_open) {',
      insert: '\t\tmicrocluster_skip_segments(uv, *snapshot, segments, &n_segments);\n',
    },
    {
      file: 'src/vfs.c',
      before: '\t\tframe = vfsFrameCreate(page_size);\n',
      insert: `\t\tif (!microcluster_admit_frames(f->storage, (uint64_t)new_n_tx * page_size)) {
\t\t\treturn MICROCLUSTER_IOERR_MEMORY;
\t\t}
`,
    },
    {
      file: 'src/vfs.c',
      before: '};\n\nstatic int vfsWalFileRead(',
      insert: '\tconst struct microcluster_storage *storage;\n',
    },
    {
      file: 'src/vfs.c',
      after: '(struct vfsWalFile){\n',
      insert: '\t\t\t.storage = &v->config->storage,\n',
    },
    {
      file: 'src/leader.c',
      before: '\tif (!microcluster_admit_growth(',
      insert: `\tif (!microcluster_admit_size(leader->raft, &growth)) {
\t\treturn MICROCLUSTER_MEMORY_FULL;
\t}
`,
    },
    {
      file: 'src/gateway.c',
      before: '\tif (raft_rc == RAFT_GATEWAY_PARSE) {\n\t\treturn failure(req, SQLITE_ERROR, "bind',
      insert: `\tif (raft_rc == MICROCLUSTER_MEMORY_FULL ||
\t    (raft_rc == RAFT_ERROR && sqlite3_extended_errcode(g->leader->conn) == MICROCLUSTER_IOERR_MEMORY)) {
\t\tchar message[256];
\t\tmicrocluster_describe_shortage(g->raft->storage, raft_rc != RAFT_ERROR, message, sizeof message);
\t\treturn failure(req, SQLITE_NOMEM, message);
\t}

`,
    },
  ],
};
