/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Finish a write that returns rows to an EXEC request',
  reason:
    'An EXEC request stopped a write with RETURNING at its first row. The write then committed after the ' +
    'response had reported an error, was not replicated, and kept the write lock.',
  tests: ['libs/dqlite/src/process/pinned-engine-frames.spec.ts'],
  suitsUpstream: true,
  edits: [
    {
      file: 'src/gateway.c',
      find: '\t\trv = sqlite3_step(exec->stmt);',
      replace:
        '\t\tdo {\n\t\t\trv = sqlite3_step(exec->stmt);\n\t\t} while (rv == SQLITE_ROW && !sqlite3_stmt_readonly(exec->stmt));',
    },
  ],
};
