/*
 * The fallback files are the older snapshots, and the segments that the newest snapshot covers. A node reads them only
 * if it finds that snapshot damaged at its start. They also hold the room for the next snapshot, which no other program
 * can take.
 *
 * These functions block. They run on the thread that writes a snapshot, or on the loop thread while none is written.
 */
#include <fcntl.h>
#include <lz4frame.h>
#include <unistd.h>

#include "../src/raft/uv.h"
#include "../src/raft/uv_os.h"

/* In uv_snapshot.c. No header declares it. */
int uvSnapshotLoadMeta(const char *dir, const struct uvSnapshotInfo *info, struct raft_snapshot *snapshot, char *error);

struct listing {
	struct uvSnapshotInfo *snapshots, *newest;
	struct uvSegmentInfo *segments;
	size_t n_snapshots, n_segments;
};

/* `newest` is NULL if there is no snapshot, or if the directory cannot be read. */
static struct listing list_files(struct uv *uv)
{
	char error[RAFT_ERRMSG_BUF_SIZE];
	struct listing l = {};
	if (UvList(uv->dir, &l.snapshots, &l.n_snapshots, &l.segments, &l.n_segments, error) == 0 && l.n_snapshots > 0) {
		l.newest = &l.snapshots[l.n_snapshots - 1];
	}
	return l;
}

static void close_listing(struct listing *l)
{
	raft_free(l->snapshots);
	raft_free(l->segments);
}

/* Adds the size of a file to `bytes`. Returns false after an error. */
typedef bool file_action(struct uv *uv, const char *name, uint64_t *bytes);

static bool measure_file(struct uv *uv, const char *name, uint64_t *bytes)
{
	char error[RAFT_ERRMSG_BUF_SIZE];
	off_t size = 0;
	int status = UvFsFileSize(uv->dir, name, &size, error);
	*bytes += (uint64_t)size;
	return status == 0;
}

static bool delete_file(struct uv *uv, const char *name, uint64_t *bytes)
{
	char error[RAFT_ERRMSG_BUF_SIZE];
	uint64_t size = 0;
	bool is_deleted = measure_file(uv, name, &size) && UvFsRemoveFile(uv->dir, name, error) == 0;
	*bytes += is_deleted ? size : 0;
	return is_deleted;
}

/* In the order in which libdqlite deletes them, so that an interruption leaves no gap. Stops at the first error. */
static uint64_t for_each_fallback(struct uv *uv, const struct listing *l, file_action *action)
{
	uint64_t bytes = 0;
	bool proceeds = l->newest != NULL;
	for (struct uvSnapshotInfo *older = l->snapshots; proceeds && older != l->newest; older++) {
		char name[UV__FILENAME_LEN];
		uvSnapshotFilenameOf(older, name);
		proceeds = action(uv, older->filename, &bytes) && action(uv, name, &bytes);
	}
	for (size_t i = 0; proceeds && i < l->n_segments; i++) {
		const struct uvSegmentInfo *segment = &l->segments[i];
		proceeds = !segment->is_open && segment->end_index <= l->newest->index && action(uv, segment->filename, &bytes);
	}
	return bytes;
}

/* Verifies the checksum in small steps, because the node may have no memory for another copy of the databases. */
static bool has_intact_frame(int fd)
{
	char input[32768], output[32768];
	LZ4F_dctx *context;
	if (LZ4F_isError(LZ4F_createDecompressionContext(&context, LZ4F_VERSION))) {
		return false;
	}
	size_t expected = 1;
	for (off_t offset = 0; expected != 0 && !LZ4F_isError(expected);) {
		ssize_t length = pread(fd, input, sizeof input, offset);
		if (length <= 0) {
			break;
		}
		size_t consumed = (size_t)length, produced = sizeof output;
		expected = LZ4F_decompress(context, output, &produced, input, &consumed, NULL);
		offset += (off_t)consumed;
	}
	LZ4F_freeDecompressionContext(context);
	return expected == 0;
}

static bool is_intact(struct uv *uv, struct uvSnapshotInfo *info)
{
	char name[UV__FILENAME_LEN], path[UV__PATH_SZ], error[RAFT_ERRMSG_BUF_SIZE];
	struct raft_snapshot metadata = {};
	if (uvSnapshotLoadMeta(uv->dir, info, &metadata, error) != 0) {
		return false;
	}
	raft_configuration_close(&metadata.configuration);
	uvSnapshotFilenameOf(info, name);
	int fd = UvOsJoin(uv->dir, name, path) == 0 ? open(path, O_RDONLY | O_CLOEXEC) : -1;
	if (fd == -1) {
		return false;
	}
	/* Read what is on the disk, not what the kernel has cached. */
	posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
	bool has_frame = has_intact_frame(fd);
	close(fd);
	return has_frame;
}

uint64_t microcluster_fallback_bytes(struct uv *uv)
{
	struct listing l = list_files(uv);
	uint64_t bytes = for_each_fallback(uv, &l, measure_file);
	close_listing(&l);
	return bytes;
}

/* Returns the size of the deleted files. It deletes none unless the newest snapshot is intact and durable. */
uint64_t microcluster_delete_fallback(struct uv *uv)
{
	char error[RAFT_ERRMSG_BUF_SIZE];
	struct listing l = list_files(uv);
	uint64_t bytes = 0;
	if (l.newest != NULL && is_intact(uv, l.newest) && UvFsSyncDir(uv->dir, error) == 0) {
		bytes = for_each_fallback(uv, &l, delete_file);
		/* A file system with a journal reuses the space only after its next commit. */
		UvFsSyncDir(uv->dir, error);
	}
	close_listing(&l);
	return bytes;
}

/* Records how well the newest snapshot, which has `data_bytes`, is compressed. Returns the size of its file. */
uint64_t microcluster_measure_snapshot(struct uv *uv, uint64_t data_bytes)
{
	char name[UV__FILENAME_LEN];
	struct listing l = list_files(uv);
	uint64_t bytes = 0;
	if (l.newest != NULL) {
		uvSnapshotFilenameOf(l.newest, name);
		measure_file(uv, name, &bytes);
	}
	close_listing(&l);
	uv->storage->saved_by_compression = bytes > 0 && bytes < data_bytes ? data_bytes - bytes : 0;
	return bytes;
}
