/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Report how far each node is behind',
  reason:
    'Only the leader knows whether a voter stores new entries. A voter that responds to probes can be ' +
    'minutes behind.',
  tests: ['libs/dqlite/test/engine/slow-links.integration.spec.ts'],
  suitsUpstream: false,
  files: ['replication-report.c'],
  edits: [
    {
      file: 'src/gateway.c',
      find: '\tSUCCESS_V0(metadata, METADATA);\n',
      replace: `\tchar *body = buffer__advance(req->buffer, response_metadata__sizeof(&response));
\tdqlite_assert(body != NULL);
\tresponse_metadata__encode(&response, &body);
\tmicrocluster_append_replication(g->raft, cursor, req->buffer);
\treq->cb(req, 0, DQLITE_RESPONSE_METADATA, 0);
`,
    },
    {
      file: 'src/raft/tick.c',
      after: '\tmicrocluster_update_waiting_index(r);\n',
      insert: '\tmicrocluster_time_followers(r);\n',
    },
  ],
};
