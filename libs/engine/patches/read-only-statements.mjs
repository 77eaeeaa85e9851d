/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Deny the write lock to read-only statements',
  reason:
    'SQLite calls some statements read-only although they write, such as SELECT optimize(docs) FROM docs. ' +
    'They bypassed the write queue, and stopped all writes or aborted the leader. They now fail with ' +
    'SQLITE_READONLY, unless their transaction already has the write lock. WAL recovery is not affected, ' +
    'because it holds no read lock.',
  tests: ['libs/dqlite/test/engine/statements.integration.spec.ts'],
  suitsUpstream: true,
  files: ['read-only.inc.h'],
  edits: [
    {
      file: 'src/vfs.c',
      before: '\tuint16_t sharedMask;',
      insert: '\tbool is_read_only; /* SQLite calls the current statement read-only. */\n',
    },
    {
      file: 'src/vfs.c',
      before: 'static int vfsMainFileShmLock(sqlite3_file *file,',
      insert: '#include "../microcluster/read-only.inc.h"\n\n',
    },
    {
      file: 'src/vfs.c',
      before: '\tif (f->is_borrowing && ofst',
      insert:
        '\tif (microcluster_is_denied_lock(f, ofst, flags)) {\n\t\treturn SQLITE_READONLY;\n\t}\n',
    },
    {
      file: 'src/leader.c',
      before: '\t\t\tmicrocluster_before_statement(req);',
      insert: '\t\t\tmicrocluster_set_read_only(leader->conn, sqlite3_stmt_readonly(req->stmt));\n',
    },
    {
      file: 'src/leader.c',
      find: 'POST(sqlite3_txn_state(leader->conn, NULL)',
      replace: 'POST(sqlite3_txn_state(leader->conn, "main")',
    },
  ],
};
