/** @type {import('../series.mjs').Patch} */
export default {
  title: "Keep a follower's connection open",
  reason:
    'A follower opened a connection for each entry, which read the whole WAL and parsed the schema. ' +
    'libdqlite frees a deleted database when its last connection closes, so the connection is still ' +
    'closed after an entry that may be a deletion: one that writes only page 1.',
  tests: ['libs/dqlite/src/process/pinned-engine.spec.ts'],
  suitsUpstream: true,
  edits: [
    {
      file: 'src/db.h',
      before: '\tint leaders; ',
      insert: '\tstruct sqlite3 *follower;     /* Applies the entries of other nodes, or NULL */\n',
    },
    {
      file: 'src/db.c',
      before: '\tsqlite3_free(db->filename);',
      insert: '\tsqlite3_close(db->follower);\n',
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
      replace:
        '\tif (c->frames.n_pages == 1 && c->frames.page_numbers[0] == 1) {\n\t\tconn = db->follower;\n\t\tdb->follower = NULL;\n\t\tsqlite3_close(conn);',
    },
  ],
};
