/*
 * Keeps the databases, the log and large transactions within the nodes' memory (docs/internals/memory.md).
 *
 * A node's supervisor measures how much memory they can get, and a follower reports that with each response to
 * AppendEntries. Runs on the loop thread, unless a comment says otherwise.
 */
#include "../src/raft/configuration.h"
#include "../src/raft/entry.h"
#include "../src/raft/log.h"
#include "../src/raft/progress.h"
#include "../src/raft/uv.h"
#include "../src/server.h"

/* memory-model.ts has the same factors, and their reasons. */
#define DATABASE_FACTOR 2.5
#define SCHEMA_CHANGE_FACTOR 2.25
#define TRANSACTION_FACTOR 2
#define CATCH_UP_FACTOR 2

/* Every node has room for a transaction of this size, and deletes must work however full it is. */
#define SMALL_TRANSACTION_BYTES (8 << 20)
#define MIB (1 << 20)

/* The memory takes 13 bits of a response's feature flags, which no other build reads. 0 means no limit. */
#define FLAGS_SHIFT 2
#define FLAGS_MASK 0x1fff
#define FLAGS_UNIT (4 * MIB)

/* Runs on any thread. */
MICROCLUSTER_EXPORT void microcluster_set_memory(dqlite_node *node, uint64_t bytes)
{
	node->raft.storage->memory.own = bytes;
}

uint64_t microcluster_memory_flags(const struct microcluster_storage *s)
{
	uint64_t units = (s->memory.own + FLAGS_UNIT - 1) / FLAGS_UNIT;
	return units > FLAGS_MASK ? 0 : units << FLAGS_SHIFT;
}

static uint64_t memory_in(uint64_t flags)
{
	uint64_t units = (flags >> FLAGS_SHIFT) & FLAGS_MASK;
	return units == 0 ? UINT64_MAX : units * FLAGS_UNIT;
}

/* Called at each tick. Every voter and stand-by must hold a transaction, and holds about as much as its leader. */
void microcluster_measure_memory(struct raft *r)
{
	struct microcluster_storage *s = r->storage;
	if (s == NULL) {
		return;
	}
	uint64_t least = UINT64_MAX;
	for (unsigned i = 0; r->state == RAFT_LEADER && i < r->configuration.n; i++) {
		uint64_t memory = memory_in(microcluster_flags_of(r, i));
		least = r->configuration.servers[i].role != RAFT_SPARE && memory < least ? memory : least;
	}
	uint64_t held = microcluster_held_bytes(s->vfs) + r->log->bytes;
	s->memory.unused = least == UINT64_MAX ? UINT64_MAX : least > held ? least - held : 0;
}

/* Returns whether the open transaction may grow to `bytes`. Runs on the writer's thread. */
bool microcluster_admit_frames(const struct microcluster_storage *s, uint64_t bytes)
{
	return s->vfs == NULL || bytes <= SMALL_TRANSACTION_BYTES || bytes * TRANSACTION_FACTOR <= s->memory.unused;
}

/* Returns whether the leader may commit a transaction that makes the databases larger. A minority cannot stop writes. */
bool microcluster_admit_size(struct raft *r, const struct microcluster_growth *growth)
{
	struct microcluster_storage *s = r->storage;
	uint64_t memory = s != NULL && growth->database_bytes > 0 ? microcluster_quorum_has(r, memory_in) : 0;
	if (memory == 0) {
		return true;
	}
	double factor = growth->changes_schema ? SCHEMA_CHANGE_FACTOR : DATABASE_FACTOR;
	s->memory.refused.needed = (uint64_t)((microcluster_database_bytes(s->vfs) + growth->database_bytes) * factor);
	s->memory.refused.available = memory;
	return s->memory.refused.needed <= memory;
}

/* Explains why microcluster_admit_frames() or microcluster_admit_size() has just returned false. */
void microcluster_describe_shortage(const struct microcluster_storage *s, bool is_commit, char *text, size_t size)
{
	if (is_commit) {
		sqlite3_snprintf((int)size, text, "the database would need %llu MiB of memory on each voter, and they have %llu MiB",
				 (sqlite3_uint64)(s->memory.refused.needed + MIB - 1) / MIB,
				 (sqlite3_uint64)s->memory.refused.available / MIB);
		return;
	}
	uint64_t smallest = SMALL_TRANSACTION_BYTES * TRANSACTION_FACTOR, unused = s->memory.unused;
	uint64_t room = unused > smallest ? unused : smallest;
	sqlite3_snprintf((int)size, text, "the transaction changes more than %llu MiB, so it needs more than the %llu MiB of memory that one node has left",
			 (sqlite3_uint64)room / TRANSACTION_FACTOR / MIB, (sqlite3_uint64)room / MIB);
}

/* The size of the WAL from which this node would run out of memory. */
uint64_t microcluster_wal_room(struct raft *r)
{
	struct microcluster_storage *s = r->storage;
	if (s == NULL || s->memory.own == 0) {
		return UINT64_MAX;
	}
	uint64_t held = microcluster_database_bytes(s->vfs) + r->log->bytes;
	return s->memory.own > held ? s->memory.own - held : 0;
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

/*
 * Drops entries that the snapshot covers from memory, if the log is much larger than usual, or if it leaves no room for
 * a snapshot from the leader.
 */
void microcluster_trim_log(struct raft *r)
{
	struct microcluster_storage *s = r->storage;
	uint64_t database = microcluster_database_bytes(s->vfs), memory = s->memory.own;
	uint64_t limit = s->interval_scale == 0 ? UINT64_MAX : 2 * microcluster_usual_log_bytes(s, database);
	if (memory > 0) {
		uint64_t room = memory > database * CATCH_UP_FACTOR ? memory - database * CATCH_UP_FACTOR : 0;
		limit = room < limit ? room : limit;
	}
	raft_index index = r->log->offset, last = last_droppable(r), snapshot = logSnapshotIndex(r->log);
	for (uint64_t bytes = r->log->bytes; bytes > limit && index < last;) {
		bytes -= logGet(r->log, ++index)->buf.len;
	}
	if (index > r->log->offset) {
		uint64_t before = r->log->bytes;
		s->before_log.term = logTermOf(r->log, index);
		s->before_log.index = index;
		logSnapshot(r->log, snapshot, (unsigned)(snapshot - index));
		s->has_unused_memory |= before - r->log->bytes > SMALL_TRANSACTION_BYTES;
	}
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
	for (size_t i = 0; i < skipped; i++) {
		resume_compaction(uv, &segments[i]);
	}
	if (skipped > 0) {
		*count -= skipped;
		memmove(segments, segments + skipped, *count * sizeof *segments);
	}
}
