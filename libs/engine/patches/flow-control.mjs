const REPLICATION = 'src/raft/replication.c';
const PROGRESS = 'src/raft/progress.c';

/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Send a follower each entry and snapshot once',
  reason:
    'While the leader probed a follower, it sent the whole backlog with every heartbeat. It also repeated a ' +
    'snapshot after 30 s, and canceled a promotion after 50 s, so a follower on a slow link never caught up. ' +
    'docs/internals/replication.md has the safety argument.',
  tests: [
    'libs/engine/test/partial-requests.c',
    'libs/engine/test/upstream.integration.spec.ts',
    'libs/dqlite/test/engine/slow-links.integration.spec.ts',
    'libs/dqlite/test/engine/slow-join.integration.spec.ts',
    'test/upgrades/stale-entries.e2e-spec.ts',
  ],
  suitsUpstream: true,
  files: ['replication.h', 'flow-control.c', 'partial-message.c'],
  edits: [
    {
      file: 'src/raft/progress.h',
      after: '/* What the server is capable of. */\n',
      insert: '\tstruct microcluster_follower follower;\n',
    },
    {
      file: PROGRESS,
      after: '\tp->features = 0;\n',
      insert: '\tp->follower = (struct microcluster_follower){ 0 };\n',
    },

    // Requests.
    {
      file: 'src/raft/log.h',
      before: '/* Release a previously acquired array',
      insert:
        'int logAcquireAtMost(struct raft_log *l, raft_index index, unsigned limit, struct raft_entry *entries[], unsigned *n);\n\n',
    },
    {
      file: 'src/raft/log.c',
      after: '\t       struct raft_entry *entries[],\n\t       unsigned *n)\n{\n',
      insert: `\treturn logAcquireAtMost(l, index, UINT_MAX, entries, n);
}

int logAcquireAtMost(struct raft_log *l, raft_index index, unsigned limit, struct raft_entry *entries[], unsigned *n)
{
`,
    },
    { file: 'src/raft/log.c', before: ') {\n\t\t*n = 0;', insert: ' || limit == 0' },
    {
      file: 'src/raft/log.c',
      before: '\tdqlite_assert(*n > 0);',
      insert: '\t*n = *n < limit ? *n : limit;\n',
    },
    { file: REPLICATION, find: '\targs->leader_commit = r->commit_index;\n', replace: '' },
    {
      file: REPLICATION,
      find: `\t/* TODO: implement a limit to the total size of the entries being sent
\t */
\trv = logAcquire(r->log, next_index, `,
      replace: `\targs->leader_commit = r->commit_index;
\tunsigned limit = microcluster_limit_request(r, i, args);
\tnext_index = args->prev_log_index + 1;
\trv = logAcquireAtMost(r->log, next_index, limit, `,
    },
    {
      file: REPLICATION,
      after: '\tprogressUpdateLastSend(r, i);\n',
      insert:
        '\tif (limit > 0 && args->n_entries == limit) {\n\t\treturn replicationProgress(r, i);\n\t}\n',
    },
    {
      file: PROGRESS,
      find: '!progressIsUpToDate(r, i) ||',
      replace: '(!progressIsUpToDate(r, i) && microcluster_has_room(r, i)) ||',
    },
    {
      file: REPLICATION,
      find: 'probe mode. */\n\t\t\tprogressToProbe(r, i);',
      replace:
        'probe mode. */\n\t\t\t(microcluster_has_flow_control(r) ? microcluster_probe_again : progressToProbe)(r, i);',
    },
    {
      file: REPLICATION,
      find: 'return microcluster_trailing_entries(r);',
      replace: 'return microcluster_retained_entries(r, microcluster_trailing_entries(r));',
    },
    {
      file: REPLICATION,
      find: 'logTermOf(r->log, prev_index);',
      replace: 'microcluster_previous_term(r, prev_index);',
    },

    // Responses.
    {
      file: REPLICATION,
      after: '\tprogressMarkRecentRecv(r, i);\n',
      insert:
        '\tif (microcluster_has_flow_control(r) && microcluster_handle_response(r, i, result)) {\n\t\treturn 0;\n\t}\n',
    },
    {
      file: 'src/raft/recv_append_entries.c',
      after: '\tresult->last_log_index = r->last_stored;\n',
      insert: `\tif (microcluster_has_flow_control(r) && result->rejected == 0) {
\t\tresult->last_log_index = min(r->last_stored, args->prev_log_index + args->n_entries);
\t}
`,
    },
    ...['recv_append_entries.c', 'recv_install_snapshot.c'].map((name) => ({
      file: `src/raft/${name}`,
      after: 'result->features = ',
      insert: 'microcluster_response_flags(r) | ',
    })),
    ...['if (status', 'result.rejected'].map((nextLine) => ({
      file: REPLICATION,
      before: `RAFT_DEFAULT_FEATURE_FLAGS;\n\t${nextLine}`,
      insert: 'microcluster_response_flags(r) | ',
    })),
    {
      file: 'src/raft.h',
      before: '\tstruct microcluster_storage *storage;',
      insert: '\tstruct microcluster_incoming incoming;\n',
    },
    {
      file: 'src/raft/raft.c',
      after: '\tr->storage = NULL;\n',
      insert: '\tr->incoming = (struct microcluster_incoming){ 0 };\n',
    },
    {
      file: 'src/raft/uv_recv.c',
      after: '\t\ts->buf.len -= n;\n',
      insert: `\t\tif (s->uv->storage != NULL && s->payload.len > 0 &&
\t\t    !microcluster_receive_part(s->uv->io->data, &s->message, s->buf.len, s->payload.len)) {
\t\t\tgoto abort;
\t\t}
`,
    },

    // Timeouts.
    {
      file: REPLICATION,
      after: '\tprogressToSnapshot(r, i);\n',
      insert: '\tmicrocluster_track_snapshot(r, server->id, 0, false);\n',
    },
    {
      file: REPLICATION,
      before: '\tgoto out;\n\nabort_with_snapshot:',
      insert: '\tmicrocluster_track_snapshot(r, server->id, args->data.len, true);\n',
    },
    {
      file: REPLICATION,
      before: '\tsnapshotClose(req->snapshot);',
      insert:
        '\tmicrocluster_track_snapshot(r, req->server_id, req->snapshot->bufs[0].len, false);\n',
    },
    {
      file: PROGRESS,
      find: 'now - p->snapshot_last_send >=\n\t\t\t    r->install_snapshot_timeout',
      replace: 'microcluster_has_snapshot_stalled(r, i)',
    },
    {
      file: PROGRESS,
      find: 'result = true;\n\t\t\t\tprogressAbortSnapshot(r, i);',
      replace:
        'result = true;\n\t\t\t\t(microcluster_has_flow_control(r) ? microcluster_probe_again : progressAbortSnapshot)(r, i);',
    },
    {
      file: 'src/raft/tick.c',
      find: 'round_duration > r->max_catch_up_round_duration;',
      replace:
        'min(round_duration, now - r->leader_state.progress[server_index].follower.progressed_at) >\n' +
        '\t\t\t\t     r->max_catch_up_round_duration;',
    },
  ],
};
