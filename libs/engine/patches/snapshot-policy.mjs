/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Let snapshots follow the size of the database',
  reason:
    'The snapshot interval was a number of entries that could not change while a node ran. After a ' +
    'VACUUM, a node kept its memory, its log and two snapshots of the former size.',
  tests: ['libs/dqlite/test/engine/storage.integration.spec.ts'],
  suitsUpstream: false,
  files: [
    'storage.h',
    'measurements.c',
    'snapshot-policy.c',
    'stored-databases.inc.h',
    'return-memory.c',
  ],
  edits: [
    {
      file: 'src/vfs.h',
      after: '\tunsigned checkpoint_threshold; /* In outstanding WAL frames */\n',
      insert: '\tstruct microcluster_storage storage;\n',
    },
    {
      file: 'src/raft.h',
      after: '\tstruct raft_transfer *transfer;\n',
      insert: '\tstruct microcluster_storage *storage;\n',
    },
    {
      file: 'src/raft/raft.c',
      after: '\tr->snapshot.put.data = NULL;\n',
      insert: '\tr->storage = NULL;\n',
    },
    {
      file: 'src/raft/uv.h',
      before: '\tbool snapshot_compression;',
      insert: '\tstruct microcluster_storage *storage;\n',
    },
    {
      file: 'src/server.c',
      before: '\traft_set_pre_vote(&d->raft, true);\n',
      insert: '\tmicrocluster_init_storage(&d->config.vfs.storage, &d->raft, &d->vfs);\n',
    },
    {
      file: 'src/vfs.c',
      before: '\nint VfsApply(',
      insert: '#include "../microcluster/stored-databases.inc.h"\n',
    },
    {
      file: 'src/vfs.c',
      before: '\tif (sqlite3_stricmp(pragma_name, "delete_database") == 0) {',
      insert: `\tif (sqlite3_stricmp(pragma_name, "microcluster_can_compact") == 0) {
\t\tfcntl[0] = sqlite3_mprintf("%d", microcluster_can_compact());
\t\treturn SQLITE_OK;
\t}
`,
    },
    {
      file: 'src/leader.c',
      after: '\t\t.is_commit = 1,\n',
      insert: '\t\t.__unused1__ = microcluster_is_vacuum(req->stmt),\n',
    },
    {
      file: 'src/raft/replication.c',
      before: "\t/* If we didn't reach the threshold yet, do nothing. */",
      insert: '\tif (r->storage != NULL) {\n\t\treturn microcluster_start_snapshot(r);\n\t}\n\n',
    },
    {
      file: 'src/raft/replication.c',
      find: 'snapshot_put(r->io, r->snapshot.trailing, ',
      replace: 'snapshot_put(r->io, microcluster_trailing_entries(r), ',
    },
    {
      file: 'src/raft/replication.c',
      before: '\tswitch (r->snapshot.trailing_strategy) {',
      insert:
        '\tif (r->storage != NULL && r->storage->snapshot.discards_history) {\n\t\treturn 0;\n\t}\n',
    },
    {
      file: 'src/raft/replication.c',
      find: '\tdefault:\n\t\treturn r->snapshot.trailing;',
      replace: '\tdefault:\n\t\treturn microcluster_trailing_entries(r);',
    },
    {
      file: 'src/raft/replication.c',
      after: 'out:\n\ttakeSnapshotClose(r, snapshot);\n\tr->snapshot.pending.term = 0;\n',
      insert: '\tmicrocluster_release_memory(r);\n',
    },
    {
      file: 'src/raft/replication.c',
      before: 'int replicationApply(struct raft *r)\n',
      insert: `void microcluster_snapshot_if_due(struct raft *r)
{
\tif (r->storage != NULL && shouldTakeSnapshot(r)) {
\t\ttakeSnapshot(r);
\t}
}

`,
    },
    {
      file: 'src/raft/tick.c',
      before: '\t/* For all states: if there is a leadership transfer request in',
      insert: '\tmicrocluster_release_memory(r);\n\tmicrocluster_snapshot_if_due(r);\n\n',
    },
    {
      file: 'src/raft/uv_append.c',
      before: '/* Return #true if the remaining capacity of the given segment is equal or',
      insert: `void microcluster_end_segment(struct raft_io *io)
{
\tstruct uvAliveSegment *segment = uvGetLastAliveSegment(io->impl);
\tif (segment != NULL) {
\t\tsegment->finalize = true;
\t}
}

`,
    },
    {
      file: 'src/raft/uv_snapshot.c',
      before: '\trv = uvSnapshotKeepLastTwo(uv, snapshots, n_snapshots);',
      insert: `\tif (uv->storage != NULL && (trailing == 0 || uv->storage->snapshot.discards_history)) {
\t\t/* Shift both limits below, so that only the new snapshot and later entries remain. */
\t\tn_snapshots++;
\t\tlast_index += trailing;
\t}
`,
    },
  ],
};
