/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Publish the WAL index before the write lock is released',
  reason:
    'A connection published its copy of the WAL index after it had released the write lock, so it could ' +
    'overwrite the index of the next writer.',
  tests: [
    'libs/engine/upstream/publish-before-unlock.md',
    'libs/engine/test/upstream.integration.spec.ts',
  ],
  suitsUpstream: true,
  edits: [
    {
      file: 'src/vfs.c',
      before: '\t\t\trv = vfsShmUnlock(&f->database->shm, ofst, n,',
      insert:
        '\t\t\tif (ofst == VFS__WAL_WRITE_LOCK && n == 1 && flags & SQLITE_SHM_EXCLUSIVE) {\n\t\t\t\tvfsPublishShm(f);\n\t\t\t}\n',
    },
    {
      file: 'src/vfs.c',
      find: 'vfsRedirectShm(f) : vfsPublishShm(f);',
      replace: 'vfsRedirectShm(f) : SQLITE_OK;',
    },
  ],
};
