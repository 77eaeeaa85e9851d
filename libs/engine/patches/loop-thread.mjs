/** @type {import('../series.mjs').Patch} */
export default {
  title: "Run the statements of the write lock's holder on the loop thread",
  reason:
    'Each statement passed to a worker thread and back, which doubled its CPU time. The patch relies on ' +
    'libuv tolerating a loop that changes threads, so MICROCLUSTER_ENGINE_LOOP_THREAD=off disables it.',
  tests: ['libs/dqlite/src/process/pinned-engine.spec.ts'],
  suitsUpstream: false,
  files: ['loop-thread.c'],
  edits: [
    {
      file: 'src/server.c',
      find: 'uv_run(&d->loop, UV_RUN_DEFAULT)',
      replace: 'microcluster_run_loop(&d->loop)',
    },
    {
      file: 'src/raft.h',
      after: '\traft_io_async_work_cb cb; /* Request callback */\n',
      insert: "\tbool is_writer;           /* A statement of the write lock's holder */\n",
    },
    {
      file: 'src/raft/uv_work.c',
      find: 'uv_queue_work(',
      replace: 'microcluster_queue_work(req->is_writer, ',
    },
    {
      file: 'src/raft/replication.c',
      before: '\t\trv = r->io->async_work(',
      insert: '\t\ttake->is_writer = false;\n',
    },
    {
      file: 'src/gateway.c',
      after: '.work = exec_work,',
      insert: '\n\t\t.is_writer = g->leader->db->active_leader == g->leader,',
    },
    {
      file: 'src/gateway.c',
      after: '.work = query_work,',
      insert: '\n\t\t.is_writer = g->leader->db->active_leader == g->leader,',
    },
  ],
};
