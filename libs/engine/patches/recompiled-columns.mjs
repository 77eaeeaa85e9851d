/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Send the columns of a statement that SQLite has recompiled',
  reason:
    'The names of the columns were encoded before the first step, in which SQLite notices that another ' +
    'connection has changed the schema. A result then had the new values under the old names.',
  tests: ['libs/dqlite/test/typeorm-contract/changed-columns.spec.ts'],
  suitsUpstream: true,
  files: ['recompiled-columns.inc.h'],
  edits: [
    {
      file: 'src/query.c',
      before: 'int query__batch(',
      insert: '#include "../microcluster/recompiled-columns.inc.h"\n\n',
    },
    {
      file: 'src/query.c',
      before: '\t/* Insert the column count */\n',
      insert: '\tconst size_t start = buffer__offset(buffer);\n\n',
    },
    {
      file: 'src/query.c',
      after: '\t\trc = sqlite3_step(stmt);\n',
      insert:
        '\t\tif (!microcluster_update_columns(stmt, buffer, start)) {\n\t\t\treturn SQLITE_NOMEM;\n\t\t}\n',
    },
    {
      file: 'src/query.c',
      find: 'encode_row(stmt, buffer, column_count)',
      replace: 'encode_row(stmt, buffer, sqlite3_column_count(stmt))',
    },
  ],
};
