/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Add PRAGMA microcluster_wal_pages',
  reason: 'A client could not measure how much memory its open read transactions retain.',
  tests: ['libs/dqlite/src/client/leader/snapshot-watch.spec.ts'],
  suitsUpstream: false,
  edits: [
    {
      file: 'src/vfs.c',
      before: '\tif (sqlite3_stricmp(pragma_name, "page_size") == 0) {',
      insert:
        '\tif (sqlite3_stricmp(pragma_name, "microcluster_wal_pages") == 0) {\n\t\tfcntl[0] = sqlite3_mprintf("%u", f->database->wal.n_frames);\n\t\treturn SQLITE_OK;\n\t}\n',
    },
  ],
};
