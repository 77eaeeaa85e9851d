/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Adjust the pragmas and functions that a client may use',
  reason:
    'read_uncommitted, and reading busy_timeout and locking_mode, work on release 1.11, and TypeORM sets ' +
    'the first. Pragmas that change the whole process are denied, because a heap limit makes the node ' +
    'fail to apply entries. ' +
    'So is fts3_tokenizer(), with which a client can crash the node.',
  tests: ['libs/dqlite/test/engine/statements.integration.spec.ts'],
  suitsUpstream: false,
  files: ['pragmas.c'],
  edits: [
    {
      file: 'src/vfs.c',
      find: '\t} else if (action == SQLITE_PRAGMA) {',
      replace:
        '\t} else if (action == SQLITE_PRAGMA && !microcluster_is_harmless_pragma(third, fourth)) {',
    },
    {
      file: 'src/vfs.c',
      before: '\tif (action == SQLITE_ATTACH) {',
      insert:
        '\tif (microcluster_endangers_process(action, third, fourth)) {\n\t\treturn SQLITE_DENY;\n\t}\n',
    },
  ],
};
