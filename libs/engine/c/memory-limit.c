/*
 * Keeps the databases, the log and large transactions within the nodes' memory (docs/internals/memory.md). The functions
 * that take a writer run on its thread, and the others on the loop thread.
 */
#include "../src/raft/configuration.h"
#include "../src/raft/entry.h"
#include "../src/raft/log.h"
#include "../src/raft/uv.h"
#include "../src/server.h"

/* memory-model.ts has the same factors, and their reasons. */
#define DATABASE_FACTOR 2.5
#define SCHEMA_CHANGE_FACTOR 2.25
#define TRANSACTION_FACTOR 2
#define RESTART_FACTOR 2

#define MIB (1 << 20)
/* Every node has room for a transaction of this size, and deletes must work however full it is. */
#define SMALL_TRANSACTION_BYTES (8 * MIB)
/* The usable memory leaves this much to a daemon that restores a backup. A node that restarts can use it for its log. */
#define RESTORE_MARGIN_BYTES (64 * MIB)
/* What the process needs besides its databases, its log and a transaction, without the pages of its executable. */
#define PROCESS_BYTES (32 * MIB)
#define MEASURE_EVERY_BYTES (2 * MIB)

/*
 * An entry's length has 32 bits, which is enough for 4,088 MiB of pages with their numbers. A shared commit adds up to
 * 2 MiB of other transactions. memory-model.ts has the same limit.
 */
#define MAX_TRANSACTION_MIB 4086
_Static_assert((MAX_TRANSACTION_MIB + 2ULL) * (MIB / 4096) * (4096 + sizeof(uint64_t)) <= UINT32_MAX, "an entry is too long");

/* Whether the leader has room for `bytes` more in a transaction. SQLite's allocator calls it, so it must not use that. */
bool microcluster_fits_heap(struct microcluster_writer *w, uint64_t bytes)
{
	uint64_t allocatable = w->storage->memory.allocatable;
	w->unmeasured_bytes += bytes;
	if (allocatable == 0 || w->unmeasured_bytes < MEASURE_EVERY_BYTES) {
		return true;
	}
	/* SQLite's own count would omit the log, and the free memory that the allocator keeps. */
	uint64_t resident = microcluster_anonymous_bytes();
	if (w->least_resident == 0 || resident < w->least_resident) {
		w->least_resident = resident;
	}
	microcluster_assert(w->least_resident <= resident);
	uint64_t used = resident + bytes - w->least_resident;
	/* A small transaction can be in the cache, in a journal and in the WAL. */
	if (resident == 0 || used <= 4 * SMALL_TRANSACTION_BYTES || resident + bytes <= allocatable + PROCESS_BYTES) {
		w->unmeasured_bytes = 0;
		return true;
	}
	return microcluster_reject(w, SQLITE_NOMEM, "the leader ran out of memory when the transaction needed %llu MiB of memory",
				   (sqlite3_uint64)used / MIB);
}

static uint64_t largest_transaction(uint64_t unused_memory)
{
	uint64_t bytes = unused_memory / TRANSACTION_FACTOR;
	return bytes > SMALL_TRANSACTION_BYTES ? bytes : SMALL_TRANSACTION_BYTES;
}

/* Whether every node can hold a transaction whose frames have reached `count`. */
bool microcluster_fits_transaction(struct microcluster_writer *w, uint32_t count, uint32_t page_size)
{
	uint64_t bytes = (uint64_t)count * page_size;
	sqlite3_uint64 largest = largest_transaction(w->resources.unused_memory);
	microcluster_assert(largest >= SMALL_TRANSACTION_BYTES);
	if (bytes > SMALL_TRANSACTION_BYTES) {
		w->storage->judged.transaction = bytes;
	}
	if (bytes > (uint64_t)MAX_TRANSACTION_MIB * MIB) {
		return microcluster_reject(w, SQLITE_TOOBIG, "a transaction can change at most %d MiB; split it", MAX_TRANSACTION_MIB);
	}
	if (bytes > largest) {
		return microcluster_reject(w, SQLITE_NOMEM, "the transaction changes more than %llu MiB, so it needs more than the %llu MiB of memory that one node has left",
					   largest / MIB, largest * TRANSACTION_FACTOR / MIB);
	}
	return bytes <= SMALL_TRANSACTION_BYTES || microcluster_fits_heap(w, page_size);
}

/* A node that restarts can hold its database, its log and a snapshot from the leader. */
static uint64_t needed_to_restart(uint64_t database)
{
	uint64_t log = database / MICROCLUSTER_DATABASE_TO_LOG_RATIO;
	return database * RESTART_FACTOR + (log > RESTORE_MARGIN_BYTES ? log - RESTORE_MARGIN_BYTES : 0);
}

/* Whether a majority of the voters can hold the database that results from the commit. */
bool microcluster_fits_memory(struct microcluster_writer *w, const struct microcluster_commit *c)
{
	if (c->database.added == 0 || microcluster_is_exempt(c, c->database)) {
		return true;
	}
	uint64_t size = microcluster_judged_bytes(c->database);
	bool copies_rows = c->kind == MICROCLUSTER_SCHEMA_CHANGE && microcluster_is_mostly_new(c, c->database);
	uint64_t needed = c->kind == MICROCLUSTER_INSERT ? (uint64_t)(size * DATABASE_FACTOR)
			  : copies_rows                  ? (uint64_t)(size * SCHEMA_CHANGE_FACTOR)
							 : needed_to_restart(size);
	/* A small delete never gets here, and no write leaves a database with which a node cannot restart. */
	microcluster_assert(c->kind != MICROCLUSTER_RESERVED || !microcluster_is_small(c->database));
	microcluster_assert(needed >= needed_to_restart(size));
	w->storage->judged.database = size;
	w->storage->judged.needed = needed;
	return needed <= w->resources.memory || microcluster_reject_growth(w, SQLITE_NOMEM, "memory", size, needed, w->resources.memory);
}

/* The value of `PRAGMA microcluster_memory_usage`, which also restarts the recording. Runs on any thread. */
char *microcluster_describe_memory(struct microcluster_storage *s)
{
	sqlite3_uint64 memory = s->usage.memory, unused = s->usage.unused_memory;
	return sqlite3_mprintf("%llu %llu %llu %llu %llu", memory == MICROCLUSTER_UNLIMITED ? 0 : memory,
			       unused == MICROCLUSTER_UNLIMITED ? 0 : (sqlite3_uint64)largest_transaction(unused),
			       (sqlite3_uint64)atomic_exchange(&s->judged.transaction, 0),
			       (sqlite3_uint64)atomic_exchange(&s->judged.database, 0),
			       (sqlite3_uint64)atomic_exchange(&s->judged.needed, 0));
}

/* The size of the WAL from which this node would run out of memory. */
uint64_t microcluster_wal_room(struct raft *r)
{
	struct microcluster_storage *s = r->storage;
	if (s == NULL || s->memory.usable == 0) {
		return UINT64_MAX;
	}
	uint64_t held = microcluster_database_bytes(s->vfs) + r->log->bytes;
	return s->memory.usable > held ? s->memory.usable - held : 0;
}

/* The last entry that no responding follower still needs. */
static raft_index last_droppable(struct raft *r)
{
	raft_index last = logSnapshotIndex(r->log);
	for (unsigned i = 0; r->state == RAFT_LEADER && i < r->configuration.n; i++) {
		raft_index received = microcluster_catches_up_from(r, i);
		last = received < last ? received : last;
	}
	return last;
}

/* Only for assertions, because it reads the whole log. */
static inline uint64_t sum_of_entries(struct raft_log *log)
{
	uint64_t bytes = 0;
	for (raft_index index = log->offset + 1; index <= log->offset + logNumEntries(log); index++) {
		bytes += logGet(log, index)->buf.len;
	}
	return bytes;
}

/*
 * Drops entries that the snapshot covers from memory, if the log is much larger than usual, or if it leaves no room for
 * a snapshot from the leader.
 */
void microcluster_trim_log(struct raft *r)
{
	struct microcluster_storage *s = r->storage;
	uint64_t database = microcluster_database_bytes(s->vfs), memory = s->memory.usable;
	uint64_t limit = s->interval_scale == 0 ? UINT64_MAX : 2 * microcluster_usual_log_bytes(s, database);
	if (memory > 0) {
		uint64_t room = memory > database * RESTART_FACTOR ? memory - database * RESTART_FACTOR : 0;
		limit = room < limit ? room : limit;
	}
	raft_index index = r->log->offset, last = last_droppable(r), snapshot = logSnapshotIndex(r->log);
	for (uint64_t bytes = r->log->bytes; bytes > limit && index < last;) {
		bytes -= logGet(r->log, ++index)->buf.len;
	}
	if (index > r->log->offset) {
		microcluster_assert(index <= snapshot && index <= last_droppable(r));
		uint64_t before = r->log->bytes;
		s->before_log.term = logTermOf(r->log, index);
		s->before_log.index = index;
		logSnapshot(r->log, snapshot, (unsigned)(snapshot - index));
		s->has_unused_memory |= before - r->log->bytes > SMALL_TRANSACTION_BYTES;
		microcluster_assert(r->log->offset == s->before_log.index && s->before_log.term != 0);
	}
	microcluster_assert(r->log->bytes == sum_of_entries(r->log));
}

/* A crash can leave a compaction behind a snapshot. The node must then still replace its files. */
static void resume_compaction(struct uv *uv, struct uvSegmentInfo *segment)
{
	struct raft_entry *entries;
	size_t count;
	if (uvSegmentLoadClosed(uv, segment, &entries, &count) != 0) {
		return;
	}
	for (size_t i = 0; i < count; i++) {
		uv->storage->rewrite.is_requested |= microcluster_is_compaction(&entries[i]);
	}
	entryBatchesDestroy(entries, count);
}

/* Called at the start. Leaves out the oldest of the segments that `snapshot` covers, if they are larger than usual. */
void microcluster_skip_segments(struct uv *uv, const struct raft_snapshot *snapshot, struct uvSegmentInfo *segments, size_t *count)
{
	if (uv->storage == NULL || uv->storage->interval_scale == 0) {
		return;
	}
	/* An open segment has no index in its name, so the last closed one always stays. */
	size_t covered = 0;
	while (covered + 1 < *count && !segments[covered + 1].is_open && segments[covered].end_index <= snapshot->index) {
		covered++;
	}
	uint64_t bytes = 0, limit = microcluster_usual_log_bytes(uv->storage, snapshot->bufs[0].len);
	size_t skipped = covered;
	for (; skipped > 0; skipped--) {
		char error[RAFT_ERRMSG_BUF_SIZE];
		off_t size = 0;
		UvFsFileSize(uv->dir, segments[skipped - 1].filename, &size, error);
		bytes += (uint64_t)size;
		if (bytes > limit) {
			break;
		}
	}
	microcluster_assert(skipped == 0 || (segments[skipped - 1].end_index <= snapshot->index && !segments[skipped].is_open));
	for (size_t i = 0; i < skipped; i++) {
		resume_compaction(uv, &segments[i]);
	}
	if (skipped > 0) {
		*count -= skipped;
		memmove(segments, segments + skipped, *count * sizeof *segments);
	}
}
