/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Disable automatic checkpoints',
  reason:
    'SQLite enables automatic checkpoints after the hook in which libdqlite disables them. They copied a ' +
    'transaction into the database before Raft had committed it.',
  tests: ['libs/dqlite/test/faults/safety.integration.spec.ts'],
  suitsUpstream: true,
  edits: [
    {
      file: 'src/db.c',
      before: '\t*out = conn;',
      insert: '\tsqlite3_wal_autocheckpoint(conn, 0);\n',
    },
  ],
};
