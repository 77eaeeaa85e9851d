/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Record what the log must contain',
  reason:
    'Nothing showed where an open segment begins, or which of its writes had completed. A node therefore ' +
    'gave entries wrong numbers after a file was lost, and took corruption for a torn write.',
  tests: ['libs/dqlite/test/disk/log-check.integration.spec.ts'],
  suitsUpstream: false,
  files: ['log-record.c'],
  edits: [
    {
      file: 'src/raft/uv.c',
      find: '*start_index + *n_entries;\n\n\treturn 0;',
      replace: '*start_index + *n_entries;\n\n\treturn microcluster_create_record(uv);',
    },
    {
      file: 'src/raft/uv.c',
      before: '\tio->impl = NULL;\n',
      insert: '\tmicrocluster_close_record(uv);\n',
    },
    ...['0', 'server_id'].map((vote) => ({
      file: 'src/raft/uv.c',
      after: `\tuv->metadata.voted_for = ${vote};
\trv = uvMetadataStore(uv->dir, &uv->metadata, io->errmsg);
\tif (rv != 0) {
\t\treturn rv;
\t}
`,
      insert: '\tmicrocluster_record_vote(uv);\n',
    })),
    {
      file: 'src/raft/uv_append.c',
      before: '\trv = uvSegmentBufferAppend(&segment->pending, ',
      insert: '\tsize_t start = segment->pending.n;\n',
    },
    {
      file: 'src/raft/uv_append.c',
      before: '\tsegment->pending_last_index += append->n;\n',
      insert:
        '\tmicrocluster_stamp_batch(segment->pending.arena.base + start, append->n, segment->first_index, segment->written);\n',
    },
    {
      file: 'src/raft/uv_append.c',
      before: '\ts->written = s->next_block * ',
      insert: '\tmicrocluster_raise_record(uv, s->pending_last_index, s->written == 0);\n',
    },
    {
      file: 'src/raft/uv_truncate.c',
      after: '\tsm_move(&truncate->orig->sm, TRUNC_WORK);\n',
      insert: '\tmicrocluster_lower_record(uv, truncate->index - 1);\n',
    },
    {
      file: 'src/raft/uv_snapshot.c',
      before: '\tsprintf(metadata, UV__SNAPSHOT_META_TEMPLATE, put->snapshot->term,',
      insert:
        '\tif (put->trailing == 0) {\n\t\tmicrocluster_lower_record(uv, put->snapshot->index);\n\t}\n\n',
    },
    {
      file: 'src/raft/uv_snapshot.c',
      before: '\trv = uvRemoveOldSegmentsAndSnapshots(uv, put->snapshot->index,',
      insert:
        '\tif (put->trailing == 0) {\n\t\tmicrocluster_raise_record(uv, put->snapshot->index, true);\n\t}\n\n',
    },
    {
      file: 'src/raft/start.c',
      before: '\t\t\tsnapshotDestroy(snapshot);\n',
      insert: '\t\t\tErrMsgPrintf(r->errmsg, "restore snapshot: %s", raft_strerror(rv));\n',
    },
  ],
};
