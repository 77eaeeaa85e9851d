/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Release the lock of an unread result after losing leadership',
  reason:
    'An unread result kept its read lock on a former leader. A snapshot could then not be restored, after ' +
    'Raft had already discarded its log, and the node never acknowledged a write again. Such a client is ' +
    'now disconnected. If a restore still fails, the process aborts, and loads the snapshot from disk ' +
    'when it restarts.',
  tests: ['libs/dqlite/test/engine/snapshots.integration.spec.ts'],
  suitsUpstream: true,
  files: ['unread-result.c'],
  edits: [
    {
      file: 'src/conn.c',
      after: '\t\tgateway__close_leader(&c->gateway);\n',
      insert: '\t\tmicrocluster_disconnect_if_blocking(c);\n',
    },
    {
      file: 'src/conn.c',
      after: '\trv = transport__write(&c->transport, &buf, conn_write_cb);\n',
      insert: '\tmicrocluster_disconnect_if_blocking(c);\n',
    },
    {
      file: 'src/raft/replication.c',
      after: '\trv = snapshotRestore(r, snapshot);\n',
      insert: '\tdqlite_assert(rv == 0 && "the snapshot from the leader was restored");\n',
    },
  ],
};
