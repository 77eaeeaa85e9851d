/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Move pages instead of copying them',
  reason:
    'A checkpoint copied the WAL before it freed it, and so did the installation of a snapshot with its ' +
    'buffer and the former database. A node that had just fitted into its memory could not start again.',
  tests: ['libs/dqlite/test/engine/memory.integration.spec.ts'],
  suitsUpstream: true,
  files: ['move-pages.inc.h'],
  edits: [
    // A checkpoint reads a frame, and then writes its page. If that page is new, the database takes the frame's.
    {
      file: 'src/vfs.c',
      after: '\tuint8_t *page; /* Content of the page. */\n',
      insert: '\tbool is_moved; /* The database owns the page. */\n',
    },
    {
      file: 'src/vfs.c',
      after: '\tmemset(f->page, 0, (size_t)size);\n',
      insert: '\tf->is_moved = false;\n',
    },
    {
      file: 'src/vfs.c',
      find: '\tsqlite3_free(f->page);\n',
      replace: '\tsqlite3_free(f->is_moved ? NULL : f->page);\n',
    },
    {
      file: 'src/vfs.c',
      after: '\tunsigned n_tx;        /* Number of added frames. */\n',
      insert: `
\t/* They change only while all locks are held. */
\tbool is_checkpointing;
\tstruct vfsFrame *last_read;
`,
    },
    {
      file: 'src/vfs.c',
      after: '\t\tmemcpy(buf, frame->page, (size_t)amount);\n',
      insert: `\t\tif (f->database->wal.is_checkpointing) {
\t\t\tf->database->wal.last_read = frame;
\t\t}
`,
    },
    {
      file: 'src/vfs.c',
      find: '\t*page = sqlite3_malloc64(page_size);\n',
      replace: `\tstruct vfsFrame *source = d->wal.last_read;
\tif (source != NULL && vfsFrameGetPageNumber(source) == pgno) {
\t\tsource->is_moved = true;
\t\t*page = source->page;
\t} else {
\t\t*page = sqlite3_malloc64(page_size);
\t}
`,
    },
    {
      file: 'src/vfs.c',
      before: '\trv = sqlite3_wal_checkpoint_v2(',
      insert: '\tf->database->wal.is_checkpointing = true;\n',
    },
    {
      file: 'src/vfs.c',
      before: '\t/* Since no reader transaction is in progress, we must be able to',
      insert:
        '\tf->database->wal.is_checkpointing = false;\n\tf->database->wal.last_read = NULL;\n',
    },

    // A snapshot releases its buffer while it is installed.
    {
      file: 'src/vfs.h',
      before: '};\n\n/* Acquires a snapshot from the connection conn.',
      insert: `\t/* If it is set, the first pages are stored here in order, and VfsRestore destroys them. */
\tstruct {
\t\tconst char *start;
\t\tsize_t bytes;
\t} disposable;
`,
    },
    {
      file: 'src/fsm.c',
      after: '\t\t.pages = pages,\n',
      insert:
        '\t\t.disposable = { cursor->p - header.wal_size - header.main_size, header.main_size },\n',
    },
    {
      file: 'src/vfs.c',
      before: '\nint VfsApply(',
      insert: '#include "../microcluster/move-pages.inc.h"\n',
    },
    {
      file: 'src/vfs.c',
      before: '\tvoid **pages = sqlite3_malloc64(sizeof(void*) * snapshot->page_count);\n',
      insert: `\tif (snapshot->disposable.start != NULL) {
\t\treturn microcluster_move_snapshot(d, snapshot);
\t}

`,
    },

    // The allocator does not keep the pages of a large transaction.
    {
      file: 'src/vfs.c',
      after: '\tsqlite3_free(w->frames);\n',
      insert: '\tmicrocluster_return_pages(w->n_frames);\n',
    },
    {
      file: 'src/vfs.c',
      before: '\tw->n_tx = 0;\n\tw->tx = NULL;\n',
      insert: '\tmicrocluster_return_pages(w->n_tx);\n',
    },
    {
      file: 'src/leader.c',
      before: '\t\t\t\trc = exec_apply(req, &transaction, exec_apply_cb);\n',
      insert: `\t\t\t\t/* A VACUUM has just freed its temporary database. */
\t\t\t\tmicrocluster_return_pages(transaction.n_pages);
`,
    },
    {
      file: 'src/leader.c',
      after: '\t\t\t\tsqlite3_free(transaction.page_numbers);\n',
      insert: '\t\t\t\tmicrocluster_return_pages(transaction.n_pages);\n',
    },
  ],
};
