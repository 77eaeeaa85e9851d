/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Exit when the log cannot be stored',
  reason:
    'After a failed write, a node kept responding to heartbeats although it stored nothing, or went on with ' +
    'files that no longer matched its log. A leader still survives a full disk, because it rolls the entry back.',
  tests: ['test/disk/failing-disk.e2e-spec.ts'],
  suitsUpstream: false,
  files: ['exit-on-error.c'],
  edits: [
    {
      file: 'src/raft/uv_writer.c',
      find: 'result);\n\t\treq->status = RAFT_IOERR;',
      replace: 'result);\n\t\treq->status = result == UV_ENOSPC ? RAFT_NOSPACE : RAFT_IOERR;',
    },
    {
      file: 'src/raft/replication.c',
      before: '\t\tfor (unsigned i = 0; i < request->n; i++) {\n',
      insert:
        '\t\tmicrocluster_exit_on_error("append to the log", status == RAFT_NOSPACE ? 0 : status);\n',
    },
    {
      file: 'src/raft/replication.c',
      before: '\t\tresult.rejected = args->prev_log_index + 1;\n',
      insert: '\t\tmicrocluster_exit_on_error("append to the log", status);\n',
    },
    {
      file: 'src/raft/replication.c',
      before: '\t\ttracef("save snapshot %"',
      insert: '\t\tmicrocluster_exit_on_error("install a snapshot", status);\n',
    },
    {
      file: 'src/raft/uv_finalize.c',
      after: '\tif (segment->status != 0) {\n',
      insert: '\t\tmicrocluster_exit_on_error("close a segment", segment->status);\n',
    },
    {
      file: 'src/raft/uv_truncate.c',
      after: '\tif (truncate->status != 0) {\n',
      insert: '\t\tmicrocluster_exit_on_error("truncate the log", truncate->status);\n',
    },
    {
      file: 'src/raft/recv.c',
      before: '\t\tconvertToUnavailable(r);\n',
      insert: '\t\tmicrocluster_exit_on_error("handle a Raft message", rv);\n',
    },
    {
      file: 'src/raft/tick.c',
      before: '\t\tconvertToUnavailable(r);\n',
      insert: '\t\tmicrocluster_exit_on_error("start an election", rv);\n',
    },
  ],
};
