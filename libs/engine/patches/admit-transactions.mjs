/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Judge each transaction by its pages before SQLite commits it',
  reason:
    'Only the leader sees what a transaction adds and changes. Updates enlarged a database until the kernel killed ' +
    "the node, a transaction could exhaust the memory in SQLite's cache, and an entry of 4 GiB crashed the leader.",
  tests: ['libs/dqlite/test/engine/admission.integration.spec.ts'],
  suitsUpstream: false,
  files: [
    'admission.h',
    'admit-frames.inc.h',
    'admit-statements.c',
    'allocator.c',
    'rejections.c',
    'write-kind.c',
  ],
  edits: [
    // A statement keeps the kind that it had when it was prepared.
    {
      file: 'src/vfs.c',
      before: '\tif (microcluster_endangers_process(',
      insert: '\tmicrocluster_note_action(action, third, fifth);\n',
    },
    {
      file: 'src/leader.c',
      find: 'sqlite3_prepare_v2(\n\t\t\t    leader->conn, req->sql, -1, &req->stmt, &req->tail);',
      replace: 'microcluster_prepare(req);',
    },
    ...[
      ['src/leader.h', '\tsqlite3_stmt *stmt;\n'],
      ['src/stmt.h', '/* Underlying SQLite statement handle */\n'],
    ].map(([file, after]) => ({ file, after, insert: '\tenum microcluster_write_kind kind;\n' })),
    {
      file: 'src/gateway.c',
      before: '\tsqlite3_stmt *stmt = exec->stmt;\n\tconst char *sql',
      insert: '\tenum microcluster_write_kind kind = exec->kind;\n',
    },
    {
      file: 'src/gateway.c',
      after: '\tregistry_stmt->stmt = stmt;\n',
      insert: '\tregistry_stmt->kind = kind;\n',
    },
    ...['g->req = req;', 'leader_exec('].map((nextLine) => ({
      file: 'src/gateway.c',
      before: `\t\t.stmt = stmt->stmt,\n\t};\n\t${nextLine}`,
      insert: '\t\t.kind = stmt->kind,\n',
    })),

    {
      file: 'src/leader.h',
      after: 'struct leader {\n',
      insert: '\tstruct microcluster_writer writer;\n',
    },
    {
      file: 'src/leader.c',
      after: '\t\t\tmicrocluster_before_statement(req);\n',
      insert: '\t\t\tmicrocluster_begin_write(req);\n',
    },
    {
      file: 'src/leader.c',
      before: '\t\t\tleader_trace(leader, "executed query on leader',
      insert: '\t\t\tmicrocluster_end_write(leader);\n',
    },
    ...['src/gateway.c', 'src/query.c'].map((file) => ({
      file,
      find: ' = sqlite3_step(',
      replace: ' = microcluster_step(',
    })),
    {
      file: 'src/vfs.c',
      after: '\t\tif (new_tx == NULL) {\n',
      insert: '\t\t\tvfsFrameDestroy(frame);\n',
    },
    {
      file: 'src/vfs.c',
      after: '\tstruct microcluster_staging staging;\n',
      insert: '\tstruct microcluster_writer *writer; /* Set while its statement runs. */\n',
    },
    {
      file: 'src/vfs.c',
      before: 'static int vfsWalFileWrite(',
      insert:
        'static int microcluster_admit_frame(struct vfsDatabase *d, struct vfsFrame *frame, uint32_t page_size);\n\n',
    },
    {
      file: 'src/vfs.c',
      after: '\t\tmemcpy(frame->page, buf, (size_t)amount);\n',
      insert: '\t\treturn microcluster_admit_frame(f->database, frame, page_size);\n',
    },
    {
      file: 'src/vfs.c',
      after: '#include "../microcluster/stored-databases.inc.h"\n',
      insert: '#include "../microcluster/admit-frames.inc.h"\n',
    },
    {
      file: 'src/gateway.c',
      before: '\tif (raft_rc == RAFT_GATEWAY_PARSE) {\n\t\treturn failure(req, SQLITE_ERROR, "bind',
      insert: `\tif (raft_rc == RAFT_ERROR && microcluster_was_rejected(g->leader)) {
\t\treturn failure(req, g->leader->writer.rejection.code, g->leader->writer.rejection.message);
\t}

`,
    },
  ],
};
