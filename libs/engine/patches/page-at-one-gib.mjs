/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Handle the page at 1 GiB',
  reason:
    'SQLite never writes the page at 1 GiB, so a snapshot of a database that had just passed it used an ' +
    'uninitialized pointer. The test for that page also overflowed at 5 GiB, and then replaced a page ' +
    'with uninitialized memory.',
  tests: ['libs/dqlite/test/engine/snapshots.integration.spec.ts'],
  suitsUpstream: true,
  files: ['empty-page.c'],
  edits: [
    {
      file: 'src/vfs.c',
      find: '(page_size * d->n_pages ==',
      replace: '((uint64_t)page_size * d->n_pages ==',
    },
    {
      file: 'src/vfs.c',
      find: '= pending_byte_page;',
      replace: '= memset(pending_byte_page, 0, page_size);',
    },
    {
      file: 'src/vfs.c',
      before: '\tfor (unsigned i = 0; i < f->database->n_pages && i < page_count;',
      insert: '\tmicrocluster_init_pages(pages, f->database->n_pages, page_count);\n',
    },
    {
      file: 'src/fsm.c',
      after: '\t\t\tpages = wal_pages;\n',
      insert: '\t\t\tmicrocluster_init_pages(pages, main_page_count, wal_page_count);\n',
    },
  ],
};
