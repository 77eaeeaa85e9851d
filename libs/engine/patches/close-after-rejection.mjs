/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Close the database of a connection whose commit Raft has rejected',
  reason:
    'SQLite had committed, so the connection kept the schema of the rejected transaction. When another ' +
    'change reached the same schema version, the connection wrote index entries into the pages of another table.',
  tests: ['libs/dqlite/test/engine/disk-space.integration.spec.ts'],
  suitsUpstream: true,
  edits: [
    {
      file: 'src/leader.c',
      before: 'static void exec_enqueue(struct db *db, struct exec *req)\n',
      insert: `static void close_if_rejected(struct leader *leader, int status)
{
\tif (status != RAFT_OK && leader->raft->storage != NULL) {
\t\tgateway__close_leader(leader->data);
\t}
}

`,
    },
    {
      file: 'src/leader.c',
      after: '\t\t\t\trc = exec_apply(req, &transaction, exec_apply_cb);\n',
      insert: '\t\t\t\tclose_if_rejected(leader, rc);\n',
    },
    {
      file: 'src/leader.c',
      after: '\tleader_trace(leader, "query applied (status=%d)", status);\n',
      insert: '\tclose_if_rejected(leader, status);\n',
    },
  ],
};
