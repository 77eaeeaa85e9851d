/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Reserve threads and CPU time for Raft and for statements with priority',
  reason:
    "Reads and Raft's disk writes share libuv's pool. More slow reads than it has threads therefore " +
    'stopped all commits. Reads without priority now wait in their own queue, and slow ones take turns ' +
    'while there are more of them than cores.',
  tests: ['libs/dqlite/test/engine/priority.integration.spec.ts'],
  suitsUpstream: false,
  files: ['read-threads.inc.h', 'slow-reads.c'],
  edits: [
    {
      file: 'src/raft.h',
      before: '\tbool is_writer; ',
      insert: '\tbool is_limited;          /* A read without priority */\n',
    },
    {
      file: 'src/raft/replication.c',
      before: '\t\ttake->is_writer = false;',
      insert: '\t\ttake->is_limited = false;\n',
    },
    {
      file: 'src/gateway.c',
      after: '.work = query_work,',
      insert: '\n\t\t.is_limited = g->leader->db->active_leader != g->leader && !g->has_priority,',
    },
    {
      file: 'src/raft/uv.h',
      before: '\tqueue async_work_reqs;',
      insert: '\tunsigned running_reads;\n\tqueue waiting_reads;\n',
    },
    {
      file: 'src/raft/uv.c',
      after: '\tqueue_init(&uv->async_work_reqs);\n',
      insert: '\tuv->running_reads = 0;\n\tqueue_init(&uv->waiting_reads);\n',
    },
    { file: 'src/raft/uv_work.c', after: '\tqueue queue;\n', insert: '\tqueue waiting;\n' },
    {
      file: 'src/raft/uv_work.c',
      before: 'static void uvAsyncAfterWorkCb(',
      insert: '#include "../../microcluster/read-threads.inc.h"\n\n',
    },
    {
      file: 'src/raft/uv_work.c',
      find: '\trv = w->req->work(w->req);',
      replace:
        '\tmicrocluster_begin_work(w->req->is_limited);\n\trv = w->req->work(w->req);\n\tmicrocluster_end_work();',
    },
    {
      file: 'src/raft/uv_work.c',
      before: '\tRaftHeapFree(w);',
      insert: '\tmicrocluster_finish_work(w);\n',
    },
    {
      file: 'src/raft/uv_work.c',
      find: 'microcluster_queue_work(req->is_writer, uv->loop, &async_work->work, uvAsyncWorkCb,\n\t\t\t   uvAsyncAfterWorkCb);',
      replace: 'microcluster_start_work(async_work);',
    },
  ],
};
