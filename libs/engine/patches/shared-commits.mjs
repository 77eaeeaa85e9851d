/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Add the write queue and shared commits',
  reason:
    'Writers polled for the write lock, and each transaction needed its own round of Raft ' +
    '(docs/internals/shared-commits.md). The patch also replicates a statement that fails but commits, ' +
    'such as INSERT OR FAIL, which kept the write lock. The parts depend on each other. Only the leader ' +
    'needs them, and they change no stored format.',
  tests: ['libs/dqlite/test/faults/shared-commits.integration.spec.ts'],
  suitsUpstream: false,
  files: ['write-queue.inc.h', 'shared-commits.inc.h', 'staged-frames.inc.h'],
  edits: [
    {
      file: 'src/leader.h',
      after: '\tint status;\n',
      insert: '\tbool has_waited; /* It has been in the queue. */\n',
    },
    {
      file: 'src/leader.c',
      before: '/* exec_dequeue dequeues an executable request',
      insert:
        '#include "../microcluster/write-queue.inc.h"\n#include "../microcluster/shared-commits.inc.h"\n\n',
    },
    {
      file: 'src/leader.c',
      find: 'if (db->active_leader == NULL || db->active_leader == req->leader) {',
      replace: 'if (microcluster_may_write(req)) {',
    },
    // The lock can be free while the first waiter waits for staged frames. A new request must not overtake it.
    {
      file: 'src/leader.c',
      find: 'if (IN(db->active_leader, NULL, leader)) {',
      replace:
        'if (db->active_leader == leader || (queue_empty(&db->pending_queue) && microcluster_may_write(req))) {',
    },
    {
      file: 'src/leader.c',
      find: 'raft_timer_start(\n\t\t\t    leader->raft, &req->timer, db->config->busy_timeout,\n\t\t\t    0, exec_timer_cb);',
      replace: 'microcluster_start_waiting(req);',
    },
    {
      file: 'src/leader.c',
      after: '\t\t\traft_timer_stop(leader->raft, &req->timer);\n',
      insert: '\t\t\treq->status = microcluster_stop_waiting(req);\n',
    },
    // A waiter that got the lock during a step-down would send a barrier, which uses this array.
    {
      file: 'src/raft/convert.c',
      after: 'raft_free(r->leader_state.progress);',
      insert: '\n\t\t\t((struct raft *)r)->leader_state.progress = NULL;',
    },
    {
      file: 'src/vfs.c',
      before: '\tif (sqlite3_stricmp(pragma_name, "delete_database") == 0) {',
      insert:
        '\tif (sqlite3_stricmp(pragma_name, "microcluster_extensions") == 0) {\n\t\tf->uses_extensions = true;\n\t\tfcntl[0] = sqlite3_mprintf("1");\n\t\treturn SQLITE_OK;\n\t}\n',
    },
    {
      file: 'src/db.h',
      before: '\tqueue pending_queue;',
      insert:
        '\tqueue in_flight, staged; /* Requests whose responses are held back */\n\tstruct raft_timer commit_delay; /* Runs while `staged` waits for more transactions */\n',
    },
    {
      file: 'src/db.c',
      after: '\tqueue_init(&db->pending_queue);\n',
      insert: '\tqueue_init(&db->in_flight);\n\tqueue_init(&db->staged);\n',
    },
    {
      file: 'src/leader.h',
      after: 'struct leader {\n',
      insert: '\tbool is_shared;\n\tunsigned begin_flags;\n',
    },
    {
      file: 'src/leader.h',
      after: '\tint status;\n',
      insert: '\tbool has_staged; /* It has committed frames. */\n',
    },
    { file: 'src/leader.c', after: '#include "db.h"\n', insert: '#include "gateway.h"\n' },
    {
      file: 'src/leader.c',
      find: '\t\t      const struct vfsTransaction *transaction);',
      replace: '\t\t      const struct vfsTransaction *transaction, raft_apply_cb cb);',
    },
    {
      file: 'src/leader.c',
      find: 'const struct vfsTransaction *transaction)\n{',
      replace: 'const struct vfsTransaction *transaction, raft_apply_cb cb)\n{',
    },
    { file: 'src/leader.c', find: '&buf, 1, exec_apply_cb);', replace: '&buf, 1, cb);' },
    {
      file: 'src/leader.c',
      find: 'req->status = exec_apply(req, &transaction);',
      replace:
        'rc = exec_apply(req, &transaction, exec_apply_cb);\n\t\t\t\tleader_exec_result(req, rc);',
    },
    {
      file: 'src/leader.c',
      find: 'if (req->status == 0) {\n\t\t\t\t\tsuspend;',
      replace: 'if (rc == 0) {\n\t\t\t\t\tsuspend;',
    },
    {
      file: 'src/leader.c',
      before: '\t\t\tleader_trace(leader, "executing query");',
      insert: '\t\t\tmicrocluster_before_statement(req);\n',
    },
    // A statement that fails can still commit. Its frames are replicated, and its error is kept for the response.
    {
      file: 'src/leader.c',
      find: 'req->status);\n\t\t\tif (req->status != RAFT_OK) {',
      replace: 'req->status);\n\t\t\tif (leader->is_shared) {',
    },
    {
      file: 'src/leader.c',
      before: '\t\t\tsm_fini(&req->sm);',
      insert: '\t\t\tif (microcluster_after_statement(req)) {\n\t\t\t\tsuspend;\n\t\t\t}\n',
    },
    {
      file: 'src/gateway.c',
      after: '(uint64_t)sqlite3_changes(g->leader->conn)',
      insert: ' | (uint64_t)g->leader->begin_flags << 32',
    },
    {
      file: 'src/fsm.c',
      before: '\tsqlite3 *conn = NULL;\n\tif (db->active_leader != NULL) {',
      insert:
        '\tif (microcluster_apply_shared(db)) {\n\t\tsqlite3_free(c->frames.page_numbers);\n\t\tsqlite3_free(c->frames.pages);\n\t\treturn 0;\n\t}\n\n',
    },
    {
      file: 'src/vfs.c',
      after: '/* Number of committed frames. */\n',
      insert: '\tstruct microcluster_staging staging;\n',
    },
    {
      file: 'src/vfs.c',
      after: '/* The current connection status. */\n',
      insert: '\tbool uses_extensions, is_staging, is_borrowing;\n',
    },
    {
      file: 'src/vfs.c',
      before: '/* Lookup a frame from the WAL,',
      insert: 'static unsigned microcluster_frame_count(struct vfsWal *w);\n\n',
    },
    {
      file: 'src/vfs.c',
      find: 'if (n <= w->n_frames) {',
      replace: 'if (n <= w->n_frames + w->staging.n_frames) {',
    },
    { file: 'src/vfs.c', find: 'n -= w->n_frames;', replace: 'n -= microcluster_frame_count(w);' },
    {
      file: 'src/vfs.c',
      find: 'if (index <= f->database->wal.n_frames) {',
      replace:
        'unsigned n_frames = microcluster_frame_count(&f->database->wal);\n\tif (index <= n_frames) {',
    },
    { file: 'src/vfs.c', find: 'index - f->database->wal.n_frames;', replace: 'index - n_frames;' },
    {
      file: 'src/vfs.c',
      before: 'static int vfsMainFileClose(sqlite3_file *file)',
      insert: 'static void microcluster_return_write_lock(struct vfsMainFile *f);\n\n',
    },
    {
      file: 'src/vfs.c',
      before: '\tPRE(f->database->open_count > 0);',
      insert: '\tif (f->is_staging) {\n\t\tmicrocluster_return_write_lock(f);\n\t}\n',
    },
    // A deletion is a forged transaction, which cannot be staged.
    {
      file: 'src/vfs.c',
      find: 'if ((f->exclMask & (1 << VFS__WAL_WRITE_LOCK)) == 0) {',
      replace: 'if ((f->exclMask & (1 << VFS__WAL_WRITE_LOCK)) == 0 || f->is_staging) {',
    },
    {
      file: 'src/vfs.c',
      after: '\tif (f->exclMask == VFS__CHECKPOINT_MASK) {\n\t\treturn SQLITE_OK;\n\t}\n',
      insert:
        '\tif (f->is_borrowing && ofst == VFS__WAL_WRITE_LOCK) {\n\t\tif (flags & SQLITE_SHM_UNLOCK) {\n\t\t\tvfsFinalizeTransaction(f);\n\t\t}\n\t\treturn SQLITE_OK;\n\t}\n',
    },
    {
      file: 'src/vfs.c',
      before: 'int VfsApply(sqlite3 *conn,',
      insert: '#include "../microcluster/staged-frames.inc.h"\n\n',
    },
  ],
};
