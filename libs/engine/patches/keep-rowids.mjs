/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Keep all rowids in a VACUUM, as VACUUM INTO does',
  reason:
    'VACUUM renumbered the rows of a table without an index or an INTEGER PRIMARY KEY. A full-text index ' +
    'with external content then pointed to other rows.',
  tests: ['libs/dqlite/test/engine/storage.integration.spec.ts'],
  suitsUpstream: false,
  edits: [
    {
      file: 'sqlite3.c',
      find: 'pDest->pIndex==0 && !(db->mDbFlags & DBFLAG_VacuumInto)',
      replace: 'pDest->pIndex==0 && !(db->mDbFlags & DBFLAG_Vacuum)',
    },
    {
      file: 'sqlite3.c',
      before: 'SQLITE_API int sqlite3_libversion_number(void){',
      insert: 'SQLITE_API const int microcluster_vacuum_keeps_rowids = 1;\n',
    },
  ],
};
