/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Replace damaged files from memory',
  reason:
    'A leader that could not read its snapshot tried again without end, so a follower that needed it never ' +
    'caught up. It now takes a new one. A verification that finds a damaged file requests the same.',
  tests: ['test/disk/verification.e2e-spec.ts'],
  suitsUpstream: false,
  files: ['rewrite-files.c'],
  edits: [
    {
      file: 'src/raft/replication.c',
      before: '\t\ttracef("get snapshot %s"',
      insert: '\t\tmicrocluster_replace_snapshot(r, req->server_id, status);\n',
    },
    {
      file: 'src/raft/uv_snapshot.c',
      before: '\tif (snapshots != NULL) {\n\t\trv = UvSnapshotLoad(',
      insert: '\tif (snapshots == NULL) {\n\t\tget->status = RAFT_NOTFOUND;\n\t}\n',
    },
    {
      file: 'src/raft/uv_snapshot.c',
      after: '\trv = uvSnapshotLoadData(uv, meta, snapshot, errmsg);\n\tif (rv != 0) {\n',
      insert: '\t\tconfigurationClose(&snapshot->configuration);\n',
    },
    {
      file: 'src/raft/uv_snapshot.c',
      before: '\treq->cb(req, snapshot, req_status);\n',
      insert: '\tif (req_status != 0) {\n\t\tRaftHeapFree(snapshot);\n\t\tsnapshot = NULL;\n\t}\n',
    },
  ],
};
