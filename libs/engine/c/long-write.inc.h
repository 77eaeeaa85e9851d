/* Sends a long write to the log through write-progress.c. Included by uv_writer.c. */

static bool isLongWrite(const struct UvWriterReq *req)
{
	return req->iocb.aio_nbytes == 1 && req->len > MICROCLUSTER_LONG_WRITE_BYTES;
}

/* Runs on a worker thread. */
static void writeInParts(int fd, struct UvWriterReq *req)
{
	const uv_buf_t *buf = (void *)(uintptr_t)req->iocb.aio_buf;
	struct microcluster_parts parts = { 0 };
	int rv = lseek(fd, req->iocb.aio_offset, SEEK_SET) < 0 ? -errno : microcluster_write_parts(&parts, fd, buf->base, buf->len);
	req->status = 0;
	if (rv != 0) {
		uvWriterReqSetStatus(req, rv);
	}
}
