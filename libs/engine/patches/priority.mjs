/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Let writers with priority overtake in the write queue',
  reason:
    'Under overload, each heartbeat and each renewal of a lease waited for a transaction of every member ' +
    '(docs/internals/overload.md). The highest bit of the ID in a client request now asks for priority.',
  tests: ['libs/dqlite/test/engine/priority.integration.spec.ts'],
  suitsUpstream: false,
  files: ['priority-turns.inc.h'],
  edits: [
    { file: 'src/gateway.h', after: '\tuint64_t client_id;\n', insert: '\tbool has_priority;\n' },
    {
      file: 'src/gateway.c',
      find: 'g->client_id = request.id;',
      replace:
        'g->client_id = request.id & INT64_MAX;\n\tg->has_priority = request.id > INT64_MAX;',
    },
    { file: 'src/db.h', before: '\tqueue pending_queue;', insert: '\tbool was_priority_turn;\n' },
    {
      file: 'src/leader.c',
      before: '/* exec_dequeue dequeues an executable request',
      insert: '#include "../microcluster/priority-turns.inc.h"\n\n',
    },
    {
      file: 'src/leader.c',
      before: '\tqueue *item = queue_head(&db->pending_queue);',
      insert: '\tmicrocluster_choose_writer(db);\n',
    },
    {
      file: 'src/leader.c',
      before: '\t\tleader_trace(req->leader, "dequeued");',
      insert: '\t\tdb->was_priority_turn = has_priority(req->leader);\n',
    },
  ],
};
