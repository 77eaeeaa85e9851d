/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Reject an entry, and postpone a snapshot, that does not fit on the disk',
  reason:
    'The node filled the disk and then failed. After an entry, the leader stepped down, the outcome was ' +
    'unknown, and the error did not name the disk.',
  tests: ['libs/dqlite/test/engine/disk-space.integration.spec.ts'],
  suitsUpstream: false,
  files: ['disk-space.c', 'fallback-files.c', 'log-space.inc.h'],
  edits: [
    {
      file: 'src/raft/uv_append.c',
      before: '/* Add @size bytes to the number of bytes that the segment will hold.',
      insert: '#include "../../microcluster/log-space.inc.h"\n\n',
    },
    {
      file: 'src/leader.c',
      before: '\tconst struct command_frames c = {',
      insert: `\tuint64_t frame_size = db->config->vfs.page_size + sizeof(uint64_t);
\tif (!microcluster_admit_entry(leader->raft, transaction->n_pages * frame_size)) {
\t\treturn MICROCLUSTER_LOG_FULL;
\t}

`,
    },
    {
      file: 'src/gateway.c',
      before: '\tif (raft_rc == RAFT_GATEWAY_PARSE) {',
      insert: `\tif (raft_rc == MICROCLUSTER_LOG_FULL) {
\t\treturn failure(req, SQLITE_FULL, MICROCLUSTER_LOG_FULL_MESSAGE);
\t}

`,
    },
    {
      file: 'src/vfs.c',
      before: '\tif (sqlite3_stricmp(pragma_name, "delete_database") == 0) {',
      insert: `\tif (sqlite3_stricmp(pragma_name, "microcluster_rejected_bytes") == 0) {
\t\tfcntl[0] = sqlite3_mprintf("%llu", (sqlite3_uint64)microcluster_rejected_bytes(&f->vfs->config->storage));
\t\treturn SQLITE_OK;
\t}
`,
    },
    {
      file: 'src/raft/replication.c',
      before: '\trv = r->io->snapshot_put(r->io, microcluster_trailing_entries(r), ',
      insert: `\tif (r->storage != NULL) {
\t\tr->storage->snapshot.reserved_bytes = microcluster_snapshot_reserve(r);
\t}
`,
    },
    {
      file: 'src/raft/uv_snapshot.c',
      before: '\tsprintf(metadata, UV__SNAPSHOT_META_TEMPLATE, put->snapshot->term,',
      insert: `\tif (uv->storage != NULL && !microcluster_admit_snapshot(uv, put->snapshot, put->trailing == 0)) {
\t\tput->status = RAFT_NOSPACE;
\t\treturn;
\t}

`,
    },
    {
      file: 'src/raft/uv_snapshot.c',
      before: '\tput->status = 0;\n',
      insert:
        '\tif (uv->storage != NULL && put->trailing > 0) {\n\t\tmicrocluster_finish_snapshot(uv);\n\t}\n',
    },
    {
      file: 'src/raft/uv_append.c',
      before: '\trv = uvAppendEnqueueRequest(uv, append);',
      insert: '\tmicrocluster_prepare_append(uv, entries, n);\n',
    },
  ],
};
