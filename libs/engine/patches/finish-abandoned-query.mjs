/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Finish a query whose client has disconnected',
  reason:
    'A query whose client left in the middle of its result was never finished, and kept its locks.',
  tests: ['libs/dqlite/src/process/pinned-engine.spec.ts'],
  suitsUpstream: true,
  edits: [
    {
      file: 'src/conn.c',
      find: '"write cb status %d", status);\n\t\tgoto abort;',
      replace:
        '"write cb status %d", status);\n\t\tconn__stop(c);\n\t\tgateway__resume(&c->gateway, &finished);\n\t\treturn;',
    },
  ],
};
