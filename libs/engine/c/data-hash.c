/*
 * Hashes a database as it is after the first entry that contains a marker (docs/internals/storage.md). All nodes that
 * expect the same marker therefore hash the same log position. It reads as a local read does, and blocks no write.
 */
#include <stdatomic.h>
#include <stdlib.h>

#include "../src/lib/byte.h"
#include "../src/raft/byte.h"
#include "../src/server.h"

/* Offsets in SQLite's file format. */
enum { CHANGE_COUNTER = 24, FIRST_TRUNK = 32, VERSION_VALID_FOR = 92, LOCK_BYTE = 1 << 30 };
/* In an entry with frames, the database's name follows the header. */
enum { NAME_OFFSET = 8 };

struct job {
	struct raft_io_async_work work;
	struct microcluster_storage *storage;
	sqlite3 *conn;
	sqlite3_file *file;
	uint64_t marker, index;
	uint32_t page_size, hash;
};

/* Replaces any earlier marker. Runs on any thread. */
MICROCLUSTER_EXPORT void microcluster_expect_marker(dqlite_node *node, uint64_t marker)
{
	struct microcluster_storage *s = node->raft.storage;
	s->hash.page_size = node->config.vfs.page_size;
	s->hash.expected_marker = marker;
}

/* Returns false until the hash is done. `result` gets the log index, or 0 after a failure, and the hash. */
MICROCLUSTER_EXPORT bool microcluster_read_hash(dqlite_node *node, uint64_t marker, uint64_t result[2])
{
	struct microcluster_storage *s = node->raft.storage;
	bool was_done = s->hash.done_marker == marker;
	result[0] = s->hash.index;
	result[1] = s->hash.value;
	return was_done && s->hash.done_marker == marker;
}

static bool read_page(const struct job *job, uint32_t number, uint8_t *page)
{
	sqlite3_int64 offset = (sqlite3_int64)(number - 1) * job->page_size;
	return job->file->pMethods->xRead(job->file, page, (int)job->page_size, offset) == SQLITE_OK;
}

/* Hashes the numbers of the free pages, and marks those pages. The list may be damaged. */
static bool hash_freelist(struct job *job, uint32_t pages, uint8_t *page, bool *is_free)
{
	if (!read_page(job, 1, page)) {
		return false;
	}
	uint32_t capacity = job->page_size / 4 - 2;
	for (uint32_t trunk = ByteGetBe32(page + FIRST_TRUNK); trunk > 1 && trunk <= pages && !is_free[trunk];
	     trunk = ByteGetBe32(page)) {
		if (!read_page(job, trunk, page)) {
			return false;
		}
		is_free[trunk] = true;
		uint32_t leaves = ByteGetBe32(page + 4) < capacity ? ByteGetBe32(page + 4) : capacity;
		job->hash = byteCrc32(page, 8 + 4 * leaves, job->hash);
		for (uint32_t i = 0; i < leaves; i++) {
			uint32_t leaf = ByteGetBe32(page + 8 + 4 * i);
			is_free[leaf <= pages ? leaf : 0] = true;
		}
	}
	return true;
}

/* Runs on a worker thread. */
static int hash_pages(struct raft_io_async_work *work)
{
	struct job *job = work->data;
	sqlite3_int64 size;
	job->file->pMethods->xFileSize(job->file, &size);
	uint32_t pages = (uint32_t)(size / job->page_size);
	uint8_t *page = malloc(job->page_size);
	bool *is_free = calloc((size_t)pages + 1, sizeof *is_free);
	bool is_whole = page != NULL && is_free != NULL && hash_freelist(job, pages, page, is_free);
	for (uint32_t number = 1; is_whole && number <= pages; number++) {
		if (is_free[number] || number == LOCK_BYTE / job->page_size + 1) {
			continue;
		}
		is_whole = read_page(job, number, page);
		if (number == 1) {
			/* Each node counts its own versions of a local file. */
			memset(page + CHANGE_COUNTER, 0, 4);
			memset(page + VERSION_VALID_FOR, 0, 4);
		}
		job->hash = byteCrc32(page, job->page_size, job->hash);
	}
	free(is_free);
	free(page);
	return is_whole ? 0 : RAFT_ERROR;
}

static void finish(struct raft_io_async_work *work, int status)
{
	struct job *job = work->data;
	struct microcluster_storage *s = job->storage;
	s->hash.done_marker = 0;
	s->hash.index = status == 0 ? job->index : 0;
	s->hash.value = job->hash;
	s->hash.done_marker = job->marker;
	sqlite3_close(job->conn);
	free(job);
}

/* Call it when `entry` has just been applied. */
void microcluster_hash_at_marker(struct raft *r, const struct raft_buffer *entry)
{
	struct microcluster_storage *s = r->storage;
	uint64_t marker = s != NULL ? s->hash.expected_marker : 0, bytes = byteFlip64(marker);
	if (marker == 0 || memmem(entry->base, entry->len, &bytes, sizeof bytes) == NULL ||
	    !atomic_compare_exchange_strong(&s->hash.expected_marker, &marker, 0)) {
		return;
	}
	struct job *job = malloc(sizeof *job);
	if (job == NULL) {
		return;
	}
	*job = (struct job){
		.work = { .data = job, .work = hash_pages },
		.storage = s,
		.conn = microcluster_open_local_file(s->vfs->zName, (const char *)entry->base + NAME_OFFSET),
		.marker = marker,
		.index = r->last_applied,
		.page_size = s->hash.page_size,
	};
	if (job->conn == NULL || sqlite3_file_control(job->conn, NULL, SQLITE_FCNTL_FILE_POINTER, &job->file) != SQLITE_OK ||
	    job->file->pMethods->xLock(job->file, SQLITE_LOCK_SHARED) != SQLITE_OK ||
	    r->io->async_work(r->io, &job->work, finish) != 0) {
		finish(&job->work, RAFT_ERROR);
	}
}
