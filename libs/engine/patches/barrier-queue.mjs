const APPEND = 'src/raft/uv_append.c';

/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Run snapshots and truncations in order, one at a time',
  reason:
    'Only an open segment referred to a barrier that waited for another one. If that segment closed during ' +
    'a snapshot, the truncation behind it never ran, and two segments overlapped. A closing segment could ' +
    'also start a truncation while the snapshot was still running.',
  tests: ['libs/engine/test/barriers.c', 'libs/engine/test/upstream.integration.spec.ts'],
  suitsUpstream: true,
  edits: [
    // Each request has its own barrier, in a list that begins at `uv->barrier`.
    {
      file: 'src/raft/uv.h',
      after: '/* Queue of UvBarrierReq */\n',
      insert:
        '\tbool has_started;\n\tstruct UvBarrier *next; /* Waits until this one has ended */\n',
    },
    {
      file: APPEND,
      find: `\t\t/* Attach req to last segment barrier. */
\t\tif (segment != NULL) {
\t\t\tbarrier = segment->barrier;
\t\t\t/* There is no segment, attach to uv->barrier. */
\t\t} else if (uv->barrier != NULL) {
\t\t\tbarrier = uv->barrier;
\t\t\t/* There is no uv->barrier, make new one. */
\t\t} else {
\t\t\tbarrier = uvBarrierCreate();
\t\t\tif (!barrier) {
\t\t\t\treturn RAFT_NOMEM;
\t\t\t}
`,
      replace: '\t\tbarrier = uvBarrierCreate();\n\t\tif (!barrier) {\n\t\t\treturn RAFT_NOMEM;\n',
    },
    {
      file: APPEND,
      find: '\tif (uv->barrier != NULL && req->blocking) {\n\t\tuv->barrier->blocking = true;\n',
      replace: `\tfor (struct UvBarrier *earlier = uv->barrier; earlier != NULL; earlier = earlier->next) {
\t\tearlier->blocking |= req->blocking;
\t\tif (earlier->next == NULL) {
\t\t\tearlier->next = barrier;
\t\t\tbreak;
\t\t}
`,
    },

    // The first barrier starts once, when its segments are closed.
    {
      file: APPEND,
      before: '\t\tr->cb(r);\n',
      insert: '\t\tbarrier->has_started = true;\n',
    },
    {
      file: APPEND,
      after: '\tif (uv->barrier == NULL) {\n\t\treturn true;\n\t}\n',
      insert:
        '\tif (uv->barrier->has_started || uv->finalize_work.data != NULL) {\n\t\treturn false;\n\t}\n',
    },
    {
      file: APPEND,
      find: '\tRaftHeapFree(uv->barrier);\n\tuv->barrier = NULL;\n\tif (uv->closing) {',
      replace: `\tstruct UvBarrier *next = uv->barrier != NULL ? uv->barrier->next : NULL;
\tRaftHeapFree(uv->barrier);
\tuv->barrier = next;
\tif (uv->closing) {`,
    },
    {
      file: APPEND,
      before: '}\n\nvoid UvBarrierAddReq(',
      insert: '\tif (UvBarrierReady(uv)) {\n\t\tUvBarrierMaybeTrigger(uv->barrier);\n\t}\n',
    },

    // Closing cancels the barriers that wait. Their segments no longer own them.
    {
      file: APPEND,
      find: `\tQUEUE_FOREACH(head, &uv->append_segments)
\t{
\t\tstruct uvAliveSegment *segment;
\t\tsegment = QUEUE_DATA(head, struct uvAliveSegment, queue);
\t\tif (segment->barrier != NULL && segment->barrier != barrier &&
\t\t    segment->barrier != uv->barrier) {
\t\t\tbarrier = segment->barrier;
`,
      replace: `\tif (uv->barrier != NULL) {
\t\twhile ((barrier = uv->barrier->next) != NULL) {
\t\t\tuv->barrier->next = barrier->next;
`,
    },
    {
      file: APPEND,
      before: '\t\t/* The segment->barrier field is used:',
      insert: `\t}
\tQUEUE_FOREACH(head, &uv->append_segments)
\t{
\t\tstruct uvAliveSegment *segment = QUEUE_DATA(head, struct uvAliveSegment, queue);
`,
    },
  ],
};
