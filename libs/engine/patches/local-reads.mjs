/** @type {import('../series.mjs').Patch} */
export default {
  title: "Read from any node's own copy",
  reason:
    'Only the leader answered reads. A client can now open a read-only copy on any node, which takes none ' +
    'of the locks that replication needs, and can learn how far that copy has applied the log. ' +
    'docs/internals/local-reads.md has the safety argument.',
  tests: ['libs/dqlite/test/engine/local-reads.integration.spec.ts'],
  suitsUpstream: false,
  files: [
    'local-snapshots.h',
    'local-snapshots.inc.h',
    'local-file.inc.h',
    'local-open.inc.h',
    'local-requests.c',
  ],
  edits: [
    {
      file: 'src/vfs.c',
      after: '#include "vfs.h"\n',
      insert: '#include "../microcluster/local-snapshots.h"\n',
    },
    {
      file: 'src/vfs.c',
      after: '\tuint8_t *page; /* Content of the page. */\n',
      insert:
        '\tstruct vfsFrame *older; /* In its bucket of a frame_table. */\n\tunsigned position;\n',
    },
    {
      file: 'src/vfs.c',
      after: '\tstruct vfsWal wal;  /* Associated WAL. */\n',
      insert: '\tstruct local_readers readers;\n',
    },
    {
      file: 'src/vfs.c',
      after: '\tvfsWalInit(&d->wal);\n',
      insert: '\tmtx_init(&d->readers.mtx, mtx_plain);\n\tqueue_init(&d->readers.snapshots);\n',
    },
    {
      file: 'src/vfs.c',
      after: '\tmtx_destroy(&d->mtx);\n',
      insert: '\tmtx_destroy(&d->readers.mtx);\n',
    },
    {
      file: 'src/vfs.c',
      after: '#include "../microcluster/staged-frames.inc.h"\n',
      insert:
        '#include "../microcluster/local-snapshots.inc.h"\n#include "../microcluster/local-file.inc.h"\n',
    },
    {
      file: 'src/vfs.c',
      before: '\trv = sqlite3_wal_checkpoint_v2(',
      insert: '\tmicrocluster_pause_readers(f->database, FOR_CHECKPOINT);\n',
    },
    {
      file: 'src/vfs.c',
      after: '\tdqlite_assert(ckpt == 0);\n',
      insert: '\tmicrocluster_resume_readers(f->database);\n',
    },
    {
      file: 'src/vfs.c',
      before: '\trv = vfsDatabaseRestore(',
      insert: '\tmicrocluster_pause_readers(f->database, FOR_RESTORE);\n',
    },
    {
      file: 'src/vfs.c',
      after: 'err_locked:\n',
      insert: '\tmicrocluster_resume_readers(f->database);\n',
    },
    {
      file: 'src/gateway.h',
      after: '\tint client_fd;\n',
      insert: '\tbool is_local, reports_position; /* See local-requests.c. */\n',
    },
    {
      file: 'src/gateway.c',
      before: 'raft_state(g->raft) != RAFT_LEADER) {  ',
      insert: '!g->is_local && ',
    },
    {
      file: 'src/gateway.c',
      after: '#define FAIL_IF_CHECKPOINTING',
      insert: ' if (!g->is_local)',
    },
    {
      file: 'src/gateway.c',
      after: '\tSTART_V0(leader, server);\n',
      insert: '\tmicrocluster_request_position(g, cursor);\n',
    },
    {
      file: 'src/gateway.c',
      after: '\tSTART_V0(open, db);\n',
      insert:
        '\tif (request.flags == MICROCLUSTER_LOCAL_MARKER) {\n' +
        '\t\treturn handle_open_local(g, req, request.filename);\n\t}\n',
    },
    {
      file: 'src/gateway.c',
      before: 'static int handle_open(',
      insert: '#include "../microcluster/local-open.inc.h"\n\n',
    },
    {
      file: 'src/gateway.c',
      find: '\treturn query__batch(exec->stmt, req->buffer);\n',
      replace:
        '\trv = query__batch(exec->stmt, req->buffer);\n' +
        '\treturn g->is_local && microcluster_has_local_read_failed(exec->leader->conn) ? SQLITE_IOERR : rv;\n',
    },
    {
      file: 'src/gateway.c',
      after: '\tif (raft_rc == RAFT_ERROR) {\n',
      insert:
        '\t\tif (g->is_local && microcluster_has_local_read_failed(g->leader->conn)) {\n' +
        '\t\t\treturn failure(req, MICROCLUSTER_IOERR_ABORTED, "the snapshot was aborted");\n\t\t}\n',
    },
    {
      file: 'src/conn.c',
      find: '\tc->response.extra = 0;\n',
      replace: '',
    },
    {
      file: 'src/conn.c',
      before: '\tn = buffer__offset(&c->write)',
      insert: '\tc->response.extra = microcluster_append_position(c);\n',
    },
    {
      file: 'src/conn.c',
      after: '\tif (!c->closed',
      insert: ' && !c->gateway.is_local',
    },
    {
      file: 'src/raft/replication.c',
      find: 'r->state == RAFT_LEADER || r->state == RAFT_FOLLOWER);\n\tdqlite_assert(r->last_applied',
      replace: 'r->state != RAFT_UNAVAILABLE);\n\tdqlite_assert(r->last_applied',
    },
  ],
};
