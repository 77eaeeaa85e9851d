/** @type {import('../series.mjs').Patch} */
export default {
  title: 'Write large entries and files in durable parts, and count them',
  reason:
    'A large entry was one write, and a snapshot had one flush. On a slow disk, nothing else completed ' +
    'meanwhile, so the supervisor took the disk for a hung one.',
  tests: ['libs/dqlite/test/engine/slow-disks.integration.spec.ts'],
  suitsUpstream: false,
  files: ['write-progress.c', 'long-write.inc.h'],
  edits: [
    {
      file: 'src/raft/uv_writer.c',
      before: '/* Run blocking syscalls involved in a file write request.',
      insert: '#include "../../microcluster/long-write.inc.h"\n\n',
    },
    {
      file: 'src/raft/uv_writer.c',
      before: '\tiocbs = &req->iocb;\n\n\t/* If more than one write',
      insert: '\tif (isLongWrite(req)) {\n\t\treturn writeInParts(w->fd, req);\n\t}\n\n',
    },
    ...['\t\treq->iocb.aio_flags |=', '\t\tqueue_insert_tail(&w->poll_queue'].map((next) => ({
      file: 'src/raft/uv_writer.c',
      find: `\tif (w->async) {\n${next}`,
      replace: `\tif (w->async && !isLongWrite(req)) {\n${next}`,
    })),
    {
      file: 'src/raft/uv_writer.c',
      find: '\t\tuvWriterReqTransferErrMsg(req);\n\t}',
      replace:
        '\t\tuvWriterReqTransferErrMsg(req);\n\t} else {\n\t\tmicrocluster_count_write();\n\t}',
    },
    {
      file: 'src/raft/uv_fs.c',
      find: `\trv = UvOsWrite(fd, (const uv_buf_t *)bufs, n_bufs, 0);
\tif (rv != (int)(size)) {
\t\tif (rv < 0) {
\t\t\tUvOsErrMsg(errmsg, "write", rv);
\t\t} else {
\t\t\tErrMsgPrintf(errmsg,
\t\t\t\t     "short write: %d only bytes written", rv);
\t\t}
`,
      replace: `\tstruct microcluster_parts parts = { 0 };
\tfor (i = 0; i < n_bufs && rv == 0; i++) {
\t\trv = microcluster_write_parts(&parts, fd, bufs[i].base, bufs[i].len);
\t}
\tif (rv != 0) {
\t\tUvOsErrMsg(errmsg, "write", rv);
`,
    },
    {
      file: 'src/raft/uv_fs.c',
      find: '\tsize_t size;\n\tunsigned i;\n\tsize = 0;\n\tfor (i = 0; i < n_bufs; i++) {\n\t\tsize += bufs[i].len;\n\t}\n',
      replace: '\tunsigned i;\n',
    },
    {
      file: 'src/raft/uv_fs.c',
      before: '\t/* Write the header */\n',
      insert: '\tstruct microcluster_parts parts = { 0 };\n\n',
    },
    {
      file: 'src/raft/uv_fs.c',
      find: `uvOsWriteOne(fd, output_buffer, output_len, -1,
\t\t\t\t\t  errmsg);
\t\t\tif (rv != RAFT_OK) {
`,
      replace: `microcluster_write_parts(&parts, fd, output_buffer, output_len);
\t\t\tif (rv != 0) {
\t\t\t\tUvOsErrMsg(errmsg, "write", rv);
\t\t\t\trv = RAFT_IOERR;
`,
    },
  ],
};
