/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Interrupt a statement whose client has left',
  reason:
    'libdqlite does not read a connection while its statement runs, so an endless statement ran until the ' +
    'process exited. It is now interrupted when its client disconnects, or the node stops or loses ' +
    'leadership.',
  tests: ['libs/dqlite/src/process/pinned-engine.spec.ts'],
  suitsUpstream: true,
  files: ['interrupt.c'],
  edits: [
    {
      file: 'src/leader.c',
      find: 'sqlite3_progress_handler(req->leader->conn, 0, NULL, NULL);',
      replace: 'microcluster_watch_statement(leader);',
    },
    {
      file: 'src/gateway.h',
      after: 'struct gateway {\n',
      insert:
        '\tstruct conn *conn; /* NULL if there is no network connection */\n\tint client_fd;\n',
    },
    {
      file: 'src/conn.c',
      after: '\tgateway__init(&c->gateway, config, registry, raft);\n',
      insert: '\tmicrocluster_attach_client(c);\n',
    },
    {
      file: 'src/conn.c',
      find: '"stop");\n\tc->closed = true;',
      replace: '"stop");\n\t__atomic_store_n(&c->closed, true, __ATOMIC_RELAXED);',
    },
    {
      file: 'src/leader.c',
      find: 'leader->close_cb = close_cb;',
      replace: '__atomic_store_n(&leader->close_cb, close_cb, __ATOMIC_RELAXED);',
    },
  ],
};
