/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Store the free pages of a snapshot as zeros',
  reason:
    'Free pages keep the deleted rows, so a snapshot needed as much disk space after a delete as before. ' +
    'Zeros take almost none, because snapshots are compressed.',
  tests: ['libs/dqlite/test/engine/disk-space.integration.spec.ts'],
  suitsUpstream: true,
  files: ['blank-free-pages.c'],
  edits: [
    {
      file: 'src/fsm.c',
      before: '\t}\n\tdqlite_assert(buff_i == buffer_count);',
      insert: `\t\tsize_t page_count = databases[i].content.page_count;
\t\tmicrocluster_blank_free_pages(buffers + buff_i - page_count, page_count);
`,
    },
  ],
};
