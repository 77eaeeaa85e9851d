/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Do not write the pages that a transaction has freed',
  reason:
    'A DELETE with a WHERE clause wrote every page that had held a deleted row to the Raft log, so it ' +
    'needed as much disk space as the rows.',
  tests: ['libs/dqlite/test/engine/disk-space.integration.spec.ts'],
  suitsUpstream: false,
  files: ['free-pages.inc.h'],
  edits: [
    {
      file: 'sqlite3.c',
      before: 'SQLITE_PRIVATE int sqlite3BtreeCommitPhaseOne(Btree *p, const char *zSuperJrnl){',
      insert: '#include "microcluster/free-pages.inc.h"\n',
    },
    {
      file: 'sqlite3.c',
      before: '    rc = sqlite3PagerCommitPhaseOne(pBt->pPager, zSuperJrnl, 0);',
      insert: '    microcluster_skip_free_pages(pBt);\n',
    },
  ],
};
