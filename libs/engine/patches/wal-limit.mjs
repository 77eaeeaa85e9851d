/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Limit the WAL of a leader whose reads overlap or never end',
  reason:
    'A checkpoint needs a moment without open transactions, so the WAL grew until the leader ran out of ' +
    'memory. The leader now holds back new transactions briefly, and disconnects a read that retains too ' +
    'much (docs/internals/overload.md).',
  tests: ['libs/dqlite/test/engine/open-reads.integration.spec.ts'],
  suitsUpstream: false,
  files: ['wal-limit.h', 'wal-limit.inc.h', 'wal-usage.inc.h'],
  edits: [
    {
      file: 'src/db.h',
      before: '\tqueue pending_queue;',
      insert: '\tqueue transactions; /* Those that are open on leader connections */\n',
    },
    {
      file: 'src/db.c',
      after: '\tqueue_init(&db->pending_queue);\n',
      insert: '\tqueue_init(&db->transactions);\n',
    },
    {
      file: 'src/leader.h',
      after: 'struct leader {\n',
      insert: '\tstruct microcluster_transaction transaction;\n',
    },
    {
      file: 'src/leader.c',
      after: 'static void exec_enqueue(struct db *db, struct exec *exec);\n',
      insert:
        'static void microcluster_update_transaction(struct leader *leader, bool is_closing);\n',
    },
    {
      file: 'src/leader.c',
      before: '/* exec_dequeue dequeues an executable request',
      insert: '#include "../microcluster/wal-limit.inc.h"\n\n',
    },
    {
      file: 'src/leader.c',
      after: '\t\t\tqueue_remove(&req->queue);\n\t\t\tqueue_init(&req->queue);\n',
      insert:
        '\t\t\tif (req->status == 0 && microcluster_hold_back(req)) {\n\t\t\t\tsuspend;\n\t\t\t}\n',
    },
    {
      file: 'src/leader.c',
      after: '\t\t\tleader->pending--;\n',
      insert: '\t\t\tmicrocluster_update_transaction(leader, false);\n',
    },
    {
      file: 'src/leader.c',
      after: '\tleader->db->leaders--;\n',
      insert: '\tmicrocluster_update_transaction(leader, true);\n',
    },
    {
      file: 'src/vfs.c',
      before: '\tbool uses_extensions,',
      insert: '\tuint32_t max_retained_pages;\n',
    },
    {
      file: 'src/vfs.c',
      before: '\tif (sqlite3_stricmp(pragma_name, "delete_database") == 0) {',
      insert:
        '\tif (sqlite3_stricmp(pragma_name, "microcluster_max_retained_pages") == 0 && fcntl[2] != NULL) {\n\t\tf->max_retained_pages = (uint32_t)strtoul(fcntl[2], NULL, 10);\n\t\treturn SQLITE_OK;\n\t}\n',
    },
    {
      file: 'src/vfs.c',
      before: 'int VfsApply(sqlite3 *conn,',
      insert: '#include "../microcluster/wal-usage.inc.h"\n\n',
    },
  ],
};
