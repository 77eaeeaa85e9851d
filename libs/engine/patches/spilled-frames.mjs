/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Drop spilled frames behind a commit',
  reason:
    'After ROLLBACK TO, spilled frames can remain behind the commit frame. libdqlite took that for a ' +
    'rollback, but acknowledged the commit and published its WAL index.',
  tests: ['libs/dqlite/src/process/pinned-engine-frames.spec.ts'],
  suitsUpstream: true,
  edits: [
    {
      file: 'src/vfs.c',
      before: '\tstruct vfsFrame *last = w->tx[w->n_tx - 1];',
      insert:
        '\twhile (w->n_tx > 1 && vfsFrameGetDatabaseSize(w->tx[w->n_tx - 1]) == 0) {\n\t\tvfsFrameDestroy(w->tx[--w->n_tx]);\n\t}\n',
    },
  ],
};
