/** Our changes to libdqlite that only make it faster. patches.mjs applies them. */

/** Every trace point made a system call, for a record that only a build with backtraces can print. */
const NO_CRASH_TRACE = [
  { file: 'src/tracing.h', find: '\t\tCRASH_TRACE(__VA_ARGS__); ', replace: '' },
];

/** See crc32.c. The original loop handles the remaining bytes. */
const FASTER_CHECKSUM = [
  {
    file: 'src/raft/byte.c',
    find: '\twhile (count--) {\n\t\tcrc =',
    replace: `\tcrc = microcluster_crc32_words(crc, cursor, count / 8);
\tcursor += count - count % 8;
\tcount %= 8;
\twhile (count--) {\n\t\tcrc =`,
  },
];

/**
 * A follower opened a connection for each entry, which read the whole WAL and parsed the schema. It now keeps the
 * connection. libdqlite frees a deleted database when its last connection closes, so the connection is closed after
 * an entry that may be a deletion: one that writes only page 1.
 */
const KEPT_FOLLOWER_CONNECTION = [
  {
    file: 'src/db.h',
    find: '\tint leaders; ',
    replace:
      '\tstruct sqlite3 *follower;     /* Applies the entries of other nodes, or NULL */\n\tint leaders; ',
  },
  {
    file: 'src/db.c',
    find: '\tsqlite3_free(db->filename);',
    replace: '\tsqlite3_close(db->follower);\n\tsqlite3_free(db->filename);',
  },
  {
    file: 'src/fsm.c',
    find: '\t\trv = db__open(db, &conn);\n',
    replace:
      '\t\trv = db->follower == NULL ? db__open(db, &db->follower) : 0;\n\t\tconn = db->follower;\n',
  },
  {
    file: 'src/fsm.c',
    find: '\tif (db->active_leader == NULL) {\n\t\tsqlite3_close(conn);',
    replace: `\tif (c->frames.n_pages == 1 && c->frames.page_numbers[0] == 1) {
\t\tconn = db->follower;
\t\tdb->follower = NULL;
\t\tsqlite3_close(conn);`,
  },
];

/** See loop-thread.c. */
const WRITER_ON_LOOP_THREAD = [
  {
    file: 'src/server.c',
    find: 'uv_run(&d->loop, UV_RUN_DEFAULT)',
    replace: 'microcluster_run_loop(&d->loop)',
  },
  {
    file: 'src/raft.h',
    find: '\traft_io_async_work_cb cb; /* Request callback */\n',
    replace: `\traft_io_async_work_cb cb; /* Request callback */
\tbool is_writer;           /* A statement of the write lock's holder */\n`,
  },
  {
    file: 'src/raft/uv_work.c',
    find: 'uv_queue_work(',
    replace: 'microcluster_queue_work(req->is_writer, ',
  },
  {
    file: 'src/raft/replication.c',
    find: '\t\trv = r->io->async_work(',
    replace: '\t\ttake->is_writer = false;\n\t\trv = r->io->async_work(',
  },
  ...['exec_work', 'query_work'].map((work) => ({
    file: 'src/gateway.c',
    find: `.work = ${work},`,
    replace: `.work = ${work},\n\t\t.is_writer = g->leader->db->active_leader == g->leader,`,
  })),
];

export const PERFORMANCE_SUBSTITUTIONS = [
  ...NO_CRASH_TRACE,
  ...FASTER_CHECKSUM,
  ...KEPT_FOLLOWER_CONNECTION,
  ...WRITER_ON_LOOP_THREAD,
];
