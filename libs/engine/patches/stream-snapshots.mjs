/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Send a snapshot from its file',
  reason:
    'A leader read the whole snapshot into memory, once for each follower that needed it. Two new members ' +
    'tripled its memory.',
  tests: ['libs/dqlite/test/engine/memory.integration.spec.ts'],
  suitsUpstream: true,
  files: ['stream-snapshots.inc.h'],
  edits: [
    {
      file: 'src/raft/uv_snapshot.c',
      find: '\tif (uv->snapshot_compression) {\n\t\trv = UvFsReadCompressedFile(',
      replace: `\tif (is_for_follower && microcluster_streams_snapshots(uv)) {
\t\trv = microcluster_describe_file(uv->dir, filename, &buf, errmsg);
\t} else if (uv->snapshot_compression) {
\t\trv = UvFsReadCompressedFile(`,
    },
    {
      file: 'src/raft/uv_snapshot.c',
      after: 'static int uvSnapshotLoadData(struct uv *uv,\n',
      insert: '\t\t\t      bool is_for_follower,\n',
    },
    {
      file: 'src/raft/uv_snapshot.c',
      find: 'int UvSnapshotLoad(struct uv *uv,\n',
      replace: 'static int uvSnapshotLoad(struct uv *uv,\n\t\t   bool is_for_follower,\n',
    },
    {
      file: 'src/raft/uv_snapshot.c',
      after: '\trv = uvSnapshotLoadData(uv, ',
      insert: 'is_for_follower, ',
    },
    {
      file: 'src/raft/uv_snapshot.c',
      before: 'struct uvSnapshotPut\n{',
      insert: `int UvSnapshotLoad(struct uv *uv, struct uvSnapshotInfo *meta, struct raft_snapshot *snapshot, char *errmsg)
{
\treturn uvSnapshotLoad(uv, false, meta, snapshot, errmsg);
}

`,
    },
    {
      file: 'src/raft/uv_snapshot.c',
      find: '\t\trv = UvSnapshotLoad(uv, &snapshots[',
      replace: '\t\trv = uvSnapshotLoad(uv, true, &snapshots[',
    },
    {
      file: 'src/raft/uv_send.c',
      before: '\tbool closing;                   /* True after calling uvClientAbort */\n',
      insert: '\tstruct microcluster_transfer *transfer;\n',
    },
    {
      file: 'src/raft/uv_send.c',
      after: '\tunsigned n_bufs;          /* Number of buffers */\n',
      insert: '\tbool is_from_file;\n',
    },
    {
      file: 'src/raft/uv_send.c',
      after: '\tc->closing = false;\n',
      insert: '\tc->transfer = NULL;\n',
    },
    {
      file: 'src/raft/uv_send.c',
      after: '\tif (c->old_stream != NULL',
      insert: ' || c->transfer != NULL',
    },
    {
      file: 'src/raft/uv_send.c',
      before: 'static int uvClientSend(',
      insert: '#include "../../microcluster/stream-snapshots.inc.h"\n\n',
    },
    {
      file: 'src/raft/uv_send.c',
      before: ') {\n\t\ttracef("no connection available',
      insert: ' || c->transfer != NULL',
    },
    {
      file: 'src/raft/uv_send.c',
      after: '\tsend->write.data = send;\n',
      insert:
        '\tif (send->is_from_file) {\n\t\treturn microcluster_begin_transfer(c, send);\n\t}\n',
    },
    {
      file: 'src/raft/uv_send.c',
      after: '\ttracef("send pending messages");\n\twhile (',
      insert: 'c->transfer == NULL && ',
    },
    {
      file: 'src/raft/uv_send.c',
      after: '\tsend->req = req;\n',
      insert:
        '\tsend->is_from_file = message->type == RAFT_IO_INSTALL_SNAPSHOT && microcluster_streams_snapshots(uv);\n',
    },
  ],
};
