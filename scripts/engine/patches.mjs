/** Our changes to libdqlite. docs/reference/engine.md explains each of them and names its test. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { PERFORMANCE_SUBSTITUTIONS } from './performance-patches.mjs';
import { SHARED_COMMIT_SUBSTITUTIONS } from './shared-commit-patches.mjs';

/** Each `find` must occur exactly once in its file, so that a release that has changed there fails the build. */
const SUBSTITUTIONS = [
  {
    // A leader that is transferring leadership could vote twice in one term, which elects two leaders.
    file: 'src/raft/election.c',
    find: ' && !is_transferee) {',
    replace: ') {',
  },
  {
    // A rejected pre-vote echoed the candidate's term. A candidate with the newest log and an old term then never
    // learned the current term, and no other voter could win either.
    file: 'src/raft/recv_request_vote.c',
    find: 'if (args->pre_vote) {\n\t\tresult->term',
    replace: 'if (args->pre_vote && args->term > r->current_term) {\n\t\tresult->term',
  },
  {
    // SQLite enables automatic checkpoints after the hook in which libdqlite disables them. They copied a transaction
    // into the database before Raft had committed it.
    file: 'src/db.c',
    find: '\t*out = conn;',
    replace: '\tsqlite3_wal_autocheckpoint(conn, 0);\n\t*out = conn;',
  },
  {
    // A connection published its copy of the WAL index after it had released the write lock, so it could overwrite
    // the index of the next writer. This substitution and the next one publish it before.
    file: 'src/vfs.c',
    find: '\t\t\trv = vfsShmUnlock(&f->database->shm, ofst, n,',
    replace: `\t\t\tif (ofst == VFS__WAL_WRITE_LOCK && n == 1 && flags & SQLITE_SHM_EXCLUSIVE) {
\t\t\t\tvfsPublishShm(f);
\t\t\t}
\t\t\trv = vfsShmUnlock(&f->database->shm, ofst, n,`,
  },
  {
    file: 'src/vfs.c',
    find: 'vfsRedirectShm(f) : vfsPublishShm(f);',
    replace: 'vfsRedirectShm(f) : SQLITE_OK;',
  },
  {
    // SQLite maps the regions of the WAL index from the last one down. libdqlite aborted when one was skipped.
    file: 'src/vfs.c',
    find: '\tif (region_index < f->mappedShmRegions.len) {',
    replace: `\twhile (region_index > f->mappedShmRegions.len) {
\t\tint status = vfsMainFileShmMap(file, f->mappedShmRegions.len, region_size, extend, out);
\t\tif (status != SQLITE_OK || *out == NULL) {
\t\t\treturn status;
\t\t}
\t}
\tif (region_index < f->mappedShmRegions.len) {`,
  },
  {
    // A database above 500 MiB could not be sent to a new member, nor be restored. Release 1.11 has no such limit.
    file: 'src/raft/uv_recv.c',
    find: '(500 * 1024 * 1024) /* 500 MiB */',
    replace: '(SIZE_MAX / 2)',
  },
  {
    // libdqlite does not read a connection while its statement runs, so it never noticed that the client had left.
    file: 'src/leader.c',
    find: 'sqlite3_progress_handler(req->leader->conn, 0, NULL, NULL);',
    replace: 'microcluster_watch_statement(leader);',
  },
  {
    // A query whose client left in the middle of its result was never finished, and kept its locks.
    file: 'src/conn.c',
    find: '"write cb status %d", status);\n\t\tgoto abort;',
    replace: `"write cb status %d", status);
\t\tconn__stop(c);
\t\tgateway__resume(&c->gateway, &finished);
\t\treturn;`,
  },
  {
    // These pragmas work on 1.11, and applications use them: TypeORM sets read_uncommitted, which has no effect here.
    file: 'src/vfs.c',
    find: '\t} else if (action == SQLITE_PRAGMA) {',
    replace:
      '\t} else if (action == SQLITE_PRAGMA && !microcluster_is_harmless_pragma(third, fourth)) {',
  },
  {
    // Lets a client see how much memory its open read transactions are holding.
    file: 'src/vfs.c',
    find: '\tif (sqlite3_stricmp(pragma_name, "page_size") == 0) {',
    replace: `\tif (sqlite3_stricmp(pragma_name, "microcluster_wal_pages") == 0) {
\t\tfcntl[0] = sqlite3_mprintf("%u", f->database->wal.n_frames);
\t\treturn SQLITE_OK;
\t}
\tif (sqlite3_stricmp(pragma_name, "page_size") == 0) {`,
  },
  {
    // After ROLLBACK TO, spilled frames can remain behind the commit frame. libdqlite took that for a rollback, but
    // acknowledged the commit and published its WAL index.
    file: 'src/vfs.c',
    find: '\tstruct vfsFrame *last = w->tx[w->n_tx - 1];',
    replace: `\twhile (w->n_tx > 1 && vfsFrameGetDatabaseSize(w->tx[w->n_tx - 1]) == 0) {
\t\tvfsFrameDestroy(w->tx[--w->n_tx]);
\t}
\tstruct vfsFrame *last = w->tx[w->n_tx - 1];`,
  },
  {
    // A snapshot or a dump wrote past the end of this array if the database had shrunk since the last checkpoint.
    file: 'src/vfs.c',
    find: 'i < f->database->n_pages; i++) {\n\t\tpages[i]',
    replace: 'i < f->database->n_pages && i < page_count; i++) {\n\t\tpages[i]',
  },
  {
    // An EXEC request stopped a write with RETURNING at its first row. The write then committed after the response had
    // reported an error, was not replicated, and kept the write lock.
    file: 'src/gateway.c',
    find: '\t\trv = sqlite3_step(exec->stmt);',
    replace: `\t\tdo {
\t\t\trv = sqlite3_step(exec->stmt);
\t\t} while (rv == SQLITE_ROW && !sqlite3_stmt_readonly(exec->stmt));`,
  },
  ...SHARED_COMMIT_SUBSTITUTIONS,
];

/**
 * Applies the substitutions to an unpacked release.
 *
 * @param {string} tree
 * @throws {Error} when one does not apply
 */
export async function applyPatches(tree) {
  for (const { file, find, replace } of [...SUBSTITUTIONS, ...PERFORMANCE_SUBSTITUTIONS]) {
    const parts = (await readFile(join(tree, file), 'utf8')).split(find);
    if (parts.length !== 2) {
      throw new Error(
        `A patch does not apply to ${file} of this release of libdqlite. ` +
          'Set MICROCLUSTER_ENGINE_SOURCE to the tarball of the pinned release.',
      );
    }
    const notice = '/* Modified for @microcluster/dqlite: see microcluster/patches.mjs. */\n';
    const patched = parts.join(replace);
    await writeFile(join(tree, file), patched.endsWith(notice) ? patched : patched + notice);
  }
}
