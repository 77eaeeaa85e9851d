/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Limit the data to what a quorum can store',
  reason:
    'A database could grow until no node had room for a snapshot. Only a snapshot shortens the log, so the ' +
    'disks stayed full even after the data was deleted.',
  tests: ['libs/dqlite/test/engine/disk-space.integration.spec.ts'],
  suitsUpstream: false,
  files: ['capacity.c'],
  edits: [
    ...['recv_append_entries.c', 'recv_install_snapshot.c'].map((name) => ({
      file: `src/raft/${name}`,
      after: 'result->features = RAFT_DEFAULT_FEATURE_FLAGS',
      insert: ' | microcluster_capacity_flags(r)',
    })),
    ...['if (status', 'result.rejected'].map((nextLine) => ({
      file: 'src/raft/replication.c',
      before: `RAFT_DEFAULT_FEATURE_FLAGS;\n\t${nextLine}`,
      insert: 'microcluster_capacity_flags(r) | ',
    })),
    {
      file: 'src/leader.c',
      before: '\t\treturn MICROCLUSTER_LOG_FULL;\n',
      insert: '\t\tmicrocluster_credit_compression(leader->raft->storage, false);\n',
    },
    {
      file: 'src/leader.c',
      before: '\tconst struct command_frames c = {\n',
      insert: '\tmicrocluster_credit_compression(leader->raft->storage, true);\n',
    },
    {
      file: 'src/vfs.c',
      before: '\tif (sqlite3_stricmp(pragma_name, "delete_database") == 0) {',
      insert: `\tif (sqlite3_stricmp(pragma_name, "microcluster_disk_usage") == 0) {
\t\tfcntl[0] = microcluster_describe_usage(&f->vfs->config->storage);
\t\treturn SQLITE_OK;
\t}
`,
    },
    {
      file: 'src/raft/snapshot.c',
      after: '\tr->last_stored = snapshot->index;\n',
      insert: '\tmicrocluster_measure_restored(r);\n',
    },
    {
      file: 'src/raft/tick.c',
      before: '\tmicrocluster_snapshot_if_due(r);\n',
      insert: '\tmicrocluster_measure_usage(r);\n',
    },
  ],
};
