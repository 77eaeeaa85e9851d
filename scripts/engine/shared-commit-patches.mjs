/** Connects libdqlite to write-queue.inc.h, shared-commits.inc.h and staged-frames.inc.h. */

/** @returns a substitution that keeps `find`, and puts `text` before it */
const before = (file, find, text) => ({ file, find, replace: text + find });
/** @returns a substitution that keeps `find`, and puts `text` after it */
const after = (file, find, text) => ({ file, find, replace: find + text });

const WRITE_QUEUE = [
  after('src/leader.h', '\tint status;\n', '\tbool has_waited; /* It has been in the queue. */\n'),
  before(
    'src/leader.c',
    '/* exec_dequeue dequeues an executable request',
    '#include "../microcluster/write-queue.inc.h"\n#include "../microcluster/shared-commits.inc.h"\n\n',
  ),
  {
    file: 'src/leader.c',
    find: 'if (db->active_leader == NULL || db->active_leader == req->leader) {',
    replace: 'if (microcluster_may_write(req)) {',
  },
  {
    // The lock can be free while the first waiter is waiting for staged frames. A new request must not overtake it.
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
  after(
    'src/leader.c',
    '\t\t\traft_timer_stop(leader->raft, &req->timer);\n',
    '\t\t\treq->status = microcluster_stop_waiting(req);\n',
  ),
  {
    // A waiter that got the lock during a step-down would send a barrier, which uses this array.
    file: 'src/raft/convert.c',
    find: 'raft_free(r->leader_state.progress);',
    replace:
      'raft_free(r->leader_state.progress);\n\t\t\t((struct raft *)r)->leader_state.progress = NULL;',
  },
  before(
    'src/vfs.c',
    '\tif (sqlite3_stricmp(pragma_name, "delete_database") == 0) {',
    `\tif (sqlite3_stricmp(pragma_name, "microcluster_extensions") == 0) {
\t\tf->uses_extensions = true;
\t\tfcntl[0] = sqlite3_mprintf("1");
\t\treturn SQLITE_OK;
\t}
`,
  ),
];

const SHARED_COMMITS = [
  before(
    'src/db.h',
    '\tqueue pending_queue;',
    '\tqueue in_flight, staged; /* Requests whose responses are held back */\n\tstruct raft_timer commit_delay; /* Runs while `staged` waits for more transactions */\n',
  ),
  after(
    'src/db.c',
    '\tqueue_init(&db->pending_queue);\n',
    '\tqueue_init(&db->in_flight);\n\tqueue_init(&db->staged);\n',
  ),
  after('src/leader.h', 'struct leader {\n', '\tbool is_shared;\n\tunsigned begin_flags;\n'),
  after('src/leader.h', '\tint status;\n', '\tbool has_staged; /* It has committed frames. */\n'),
  after('src/leader.c', '#include "db.h"\n', '#include "gateway.h"\n'),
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
  before(
    'src/leader.c',
    '\t\t\tleader_trace(leader, "executing query");',
    '\t\t\tmicrocluster_before_statement(req);\n',
  ),
  {
    // A statement that fails can still commit, such as INSERT OR FAIL. libdqlite did not replicate its frames, which
    // then kept the write lock. Now it does, and the substitutions above keep the statement's error for the response.
    file: 'src/leader.c',
    find: 'req->status);\n\t\t\tif (req->status != RAFT_OK) {',
    replace: 'req->status);\n\t\t\tif (leader->is_shared) {',
  },
  before(
    'src/leader.c',
    '\t\t\tsm_fini(&req->sm);',
    '\t\t\tif (microcluster_after_statement(req)) {\n\t\t\t\tsuspend;\n\t\t\t}\n',
  ),
  after(
    'src/gateway.c',
    '(uint64_t)sqlite3_changes(g->leader->conn)',
    ' | (uint64_t)g->leader->begin_flags << 32',
  ),
  before(
    'src/fsm.c',
    '\tsqlite3 *conn = NULL;\n\tif (db->active_leader != NULL) {',
    `\tif (microcluster_apply_shared(db)) {
\t\tsqlite3_free(c->frames.page_numbers);
\t\tsqlite3_free(c->frames.pages);
\t\treturn 0;
\t}

`,
  ),
];

const STAGED_FRAMES = [
  after(
    'src/vfs.c',
    '/* Number of committed frames. */\n',
    '\tstruct microcluster_staging staging;\n',
  ),
  after(
    'src/vfs.c',
    '/* The current connection status. */\n',
    '\tbool uses_extensions, is_staging, is_borrowing;\n',
  ),
  before(
    'src/vfs.c',
    '/* Lookup a frame from the WAL,',
    'static unsigned microcluster_frame_count(struct vfsWal *w);\n\n',
  ),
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
  before(
    'src/vfs.c',
    'static int vfsMainFileClose(sqlite3_file *file)',
    'static void microcluster_return_write_lock(struct vfsMainFile *f);\n\n',
  ),
  before(
    'src/vfs.c',
    '\tPRE(f->database->open_count > 0);',
    '\tif (f->is_staging) {\n\t\tmicrocluster_return_write_lock(f);\n\t}\n',
  ),
  {
    // A deletion is a forged transaction, which cannot be staged.
    file: 'src/vfs.c',
    find: 'if ((f->exclMask & (1 << VFS__WAL_WRITE_LOCK)) == 0) {',
    replace: 'if ((f->exclMask & (1 << VFS__WAL_WRITE_LOCK)) == 0 || f->is_staging) {',
  },
  after(
    'src/vfs.c',
    '\tif (f->exclMask == VFS__CHECKPOINT_MASK) {\n\t\treturn SQLITE_OK;\n\t}\n',
    `\tif (f->is_borrowing && ofst == VFS__WAL_WRITE_LOCK) {
\t\tif (flags & SQLITE_SHM_UNLOCK) {
\t\t\tvfsFinalizeTransaction(f);
\t\t}
\t\treturn SQLITE_OK;
\t}
`,
  ),
  before(
    'src/vfs.c',
    'int VfsApply(sqlite3 *conn,',
    '#include "../microcluster/staged-frames.inc.h"\n\n',
  ),
];

export const SHARED_COMMIT_SUBSTITUTIONS = [...WRITE_QUEUE, ...SHARED_COMMITS, ...STAGED_FRAMES];
