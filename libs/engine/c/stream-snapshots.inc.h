/*
 * Sends a snapshot from its file, piece by piece (docs/internals/memory.md). Included by uv_send.c.
 *
 * The bytes on the wire are those of an ordinary message. Other messages for that follower wait in its client's queue.
 * The last piece is sent only if the file's checksum is correct, so a follower never installs a damaged snapshot.
 */
#include <fcntl.h>
#include <lz4frame.h>
#include <unistd.h>

#include "../src/raft/uv_os.h"

#define PIECE_BYTES (1 << 20)

/* At any time, either `work` or the write of `send` is pending. */
struct microcluster_transfer {
	struct uvSend *send;
	uv_work_t work;
	/* The file is opened for the first piece. */
	int fd;
	off_t offset;
	LZ4F_dctx *context;
	size_t unread_bytes;
	bool is_unreadable;
	uv_buf_t piece;
	char input[65536], output[PIECE_BYTES];
};

static void uvClientSendPending(struct uvClient *c);
static void on_piece_written(struct uv_write_s *write, int status);

/* Runs on a worker thread. */
static void read_piece(uv_work_t *work)
{
	struct microcluster_transfer *t = work->data;
	if (t->fd == -1) {
		t->fd = open(t->send->bufs[1].base, O_RDONLY | O_CLOEXEC);
	}
	bool is_last = t->unread_bytes <= PIECE_BYTES;
	size_t wanted = is_last ? t->unread_bytes : PIECE_BYTES, expected = 1;
	t->piece = (uv_buf_t){ .base = t->output };
	while (!t->is_unreadable && (t->piece.len < wanted || (is_last && expected != 0))) {
		ssize_t length = pread(t->fd, t->input, sizeof t->input, t->offset);
		size_t consumed = length > 0 ? (size_t)length : 0, produced = wanted - t->piece.len;
		expected = LZ4F_decompress(t->context, t->output + t->piece.len, &produced, t->input, &consumed, NULL);
		t->is_unreadable = LZ4F_isError(expected) || consumed + produced == 0;
		t->offset += (off_t)consumed;
		t->piece.len += produced;
	}
	t->unread_bytes -= wanted;
}

static void end_transfer(struct microcluster_transfer *t, int status)
{
	struct uvClient *c = t->send->client;
	if (t->fd != -1) {
		close(t->fd);
	}
	LZ4F_freeDecompressionContext(t->context);
	/* After an error, this closes the connection, which has an incomplete message. */
	uvSendWriteCb(&t->send->write, status);
	raft_free(t);
	c->transfer = NULL;
	if (c->closing) {
		uvClientMaybeDestroy(c);
	} else if (c->stream != NULL) {
		uvClientSendPending(c);
	}
}

static void on_piece_read(uv_work_t *work, int status)
{
	struct microcluster_transfer *t = work->data;
	struct uvClient *c = t->send->client;
	if (c->stream == NULL) {
		status = UV_ECANCELED;
	} else if (t->is_unreadable) {
		microcluster_replace_snapshot(c->uv->io->data, c->id, RAFT_CORRUPT);
		status = UV_EIO;
	} else {
		status = uv_write(&t->send->write, c->stream, &t->piece, 1, on_piece_written);
	}
	if (status != 0) {
		end_transfer(t, status);
	}
}

static void on_piece_written(struct uv_write_s *write, int status)
{
	struct uvClient *c = ((struct uvSend *)write->data)->client;
	struct microcluster_transfer *t = c->transfer;
	if (status != 0 || t->unread_bytes == 0) {
		return end_transfer(t, status);
	}
	uv_queue_work(c->uv->loop, &t->work, read_piece, on_piece_read);
}

/* The message's first buffer is its header. The second has the file's path, and the size of its content. */
static int microcluster_begin_transfer(struct uvClient *c, struct uvSend *send)
{
	struct microcluster_transfer *t = raft_calloc(1, sizeof *t);
	if (t == NULL || LZ4F_isError(LZ4F_createDecompressionContext(&t->context, LZ4F_VERSION))) {
		raft_free(t);
		return RAFT_NOMEM;
	}
	t->send = send;
	t->work.data = t;
	t->fd = -1;
	t->unread_bytes = send->bufs[1].len;
	if (uv_write(&send->write, c->stream, send->bufs, 1, on_piece_written) != 0) {
		LZ4F_freeDecompressionContext(t->context);
		raft_free(t);
		return RAFT_IOERR;
	}
	c->transfer = t;
	return 0;
}

bool microcluster_streams_snapshots(const struct uv *uv)
{
	return uv->storage != NULL && uv->snapshot_compression;
}

/* Replaces UvFsReadCompressedFile() for a snapshot that will be sent. Runs on a worker thread. */
int microcluster_describe_file(const char *directory, const char *name, struct raft_buffer *description, char *error)
{
	char header[LZ4F_HEADER_SIZE_MAX];
	size_t length = sizeof header;
	int rv = UvFsReadFileInto(directory, name, &(struct raft_buffer){ header, length }, error);
	if (rv != 0) {
		return rv;
	}
	LZ4F_dctx *context = NULL;
	LZ4F_frameInfo_t frame = {};
	char *path = raft_malloc(UV__PATH_SZ);
	if (path == NULL || LZ4F_isError(LZ4F_createDecompressionContext(&context, LZ4F_VERSION))) {
		rv = RAFT_NOMEM;
	} else if (LZ4F_isError(LZ4F_getFrameInfo(context, &frame, header, &length)) || frame.contentSize == 0 ||
		   UvOsJoin(directory, name, path) != 0) {
		rv = RAFT_CORRUPT;
	}
	LZ4F_freeDecompressionContext(context);
	if (rv != 0) {
		raft_free(path);
		return rv;
	}
	*description = (struct raft_buffer){ .base = path, .len = (size_t)frame.contentSize };
	return 0;
}
