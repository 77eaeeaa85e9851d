/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Run checkpoints on their own connection',
  reason:
    "A checkpoint on a client's connection cleared the error of the statement that had just committed, " +
    'and aborted the node if that statement had been interrupted.',
  tests: ['libs/dqlite/test/engine/checkpoints.integration.spec.ts'],
  suitsUpstream: true,
  files: ['checkpoint.inc.h'],
  edits: [
    {
      file: 'src/vfs.c',
      after: 'static int vfsCheckpoint(sqlite3 *conn, struct vfsMainFile *f);\n',
      insert: '\n#include "../microcluster/checkpoint.inc.h"\n',
    },
    {
      file: 'src/vfs.c',
      find: '\t\trv = vfsCheckpoint(conn, f);',
      replace: '\t\trv = microcluster_checkpoint(f);',
    },
  ],
};
