/*
 * Writes the evidence with which the next start tells damage from a torn write (docs/internals/storage.md).
 *
 * The record is a lower bound of what the node has stored. It is raised after the data is durable, so it needs no flush
 * of its own. It is lowered, durably, before an entry is deleted.
 */
#include <fcntl.h>
#include <unistd.h>

#include "../src/raft/byte.h"
#include "../src/raft/uv.h"
#include "../src/raft/uv_encoding.h"
#include "../src/raft/uv_os.h"

/* Every build of libdqlite deletes files with this prefix when it starts, so the record never outlives a rollback. */
#define RECORD_FILE TMP_FILE_PREFIX "log-record"

/* Each part has its own checksum, because different threads write them. */
enum { INDEX_OFFSET = 0, VOTE_OFFSET = 16 };

static bool has_record(const struct uv *uv)
{
	return uv->storage != NULL && uv->storage->record.fd >= 0;
}

static bool write_part(struct uv *uv, off_t offset, const uint64_t *words, size_t count)
{
	uint64_t part[4];
	void *cursor = part;
	for (size_t i = 0; i < count; i++) {
		bytePut64(&cursor, words[i]);
	}
	/* Inverted, so that zeros are not a valid part. */
	bytePut64(&cursor, ~byteCrc32(part, count * sizeof *part, 0));
	size_t size = (count + 1) * sizeof *part;
	return pwrite(uv->storage->record.fd, part, size, offset) == (ssize_t)size;
}

static bool write_index(struct uv *uv, uint64_t index)
{
	uv->storage->record.index = index;
	return write_part(uv, INDEX_OFFSET, &index, 1);
}

/* Call it when the log is loaded, and has no open segment. */
int microcluster_create_record(struct uv *uv)
{
	char path[UV__PATH_SZ];
	if (uv->storage == NULL) {
		return 0;
	}
	/* The record implies that all open segments have stamps, so those of another build must not reappear. */
	if (UvFsSyncDir(uv->dir, uv->io->errmsg) != 0 || UvOsJoin(uv->dir, RECORD_FILE, path) != 0) {
		return RAFT_IOERR;
	}
	uv->storage->record.fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	microcluster_record_vote(uv);
	if (!has_record(uv) || !write_index(uv, uv->append_next_index - 1) || fsync(uv->storage->record.fd) != 0) {
		ErrMsgPrintf(uv->io->errmsg, "write " RECORD_FILE ": %s", strerror(errno));
		return RAFT_IOERR;
	}
	return 0;
}

void microcluster_close_record(struct uv *uv)
{
	if (has_record(uv)) {
		fdatasync(uv->storage->record.fd);
		close(uv->storage->record.fd);
	}
}

/* Call it when the metadata is durable. After a failure, the previous value remains a lower bound. */
void microcluster_record_vote(struct uv *uv)
{
	const struct uvMetadata *m = &uv->metadata;
	if (has_record(uv)) {
		write_part(uv, VOTE_OFFSET, (uint64_t[]){ m->version, m->term, m->voted_for }, 3);
	}
}

/* Call it when the log is durable up to `index`. After a failure, the previous value remains a lower bound. */
void microcluster_raise_record(struct uv *uv, uint64_t index, bool is_new_file)
{
	if (has_record(uv) && write_index(uv, index) && is_new_file) {
		/* Only the record shows that the file is missing, so send it to the disk now, without waiting. */
		sync_file_range(uv->storage->record.fd, 0, 0, SYNC_FILE_RANGE_WRITE);
	}
}

/* Call it before the entries after `index` are deleted. Runs on a worker thread, while a barrier blocks all appends. */
void microcluster_lower_record(struct uv *uv, uint64_t index)
{
	if (has_record(uv) && index < uv->storage->record.index &&
	    (!write_index(uv, index) || fdatasync(uv->storage->record.fd) != 0)) {
		microcluster_exit_on_error("write " RECORD_FILE, RAFT_IOERR);
	}
}

/*
 * Stamps a batch, in three bytes of its header that other builds ignore. The stamp is the segment's first index, plus
 * the number of words that were durable before this write.
 */
void microcluster_stamp_batch(char *batch, unsigned entries, uint64_t first_index, size_t durable_bytes)
{
	enum { WORD = 8, STAMP_OFFSET = 25, STAMP_BYTES = 3 };
	/* The first write also has the format, which does not count. */
	uint64_t stamp = byteFlip64(first_index + (durable_bytes > 0 ? durable_bytes / WORD - 1 : 0));
	memcpy(batch + STAMP_OFFSET, &stamp, STAMP_BYTES);
	void *checksum = batch;
	bytePut32(&checksum, byteCrc32(batch + WORD, uvSizeofBatchHeader(entries), 0));
}
