/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Take a snapshot of a database that has shrunk',
  reason:
    'A snapshot or a dump wrote past the end of an array if the database had shrunk since the last ' +
    'checkpoint.',
  tests: ['libs/dqlite/src/process/pinned-engine-frames.spec.ts'],
  suitsUpstream: true,
  edits: [
    {
      file: 'src/vfs.c',
      find: 'i < f->database->n_pages; i++) {\n\t\tpages[i]',
      replace: 'i < f->database->n_pages && i < page_count; i++) {\n\t\tpages[i]',
    },
  ],
};
