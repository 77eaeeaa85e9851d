/*
 * Decides when a node takes a snapshot, and how much of its history it keeps (docs/internals/disk-space.md). All decisions
 * derive from the log and the databases, so they resume after a crash. Runs on the loop thread, unless it is exported.
 */
#include "../src/raft/log.h"
#include "../src/raft/uv.h"
#include "../src/server.h"

/* Entries between two snapshots. Fewer would slow down writes. */
#define MIN_ENTRIES 64
#define MAX_ENTRIES (64 << 10)

/* From this size, MIN_ENTRIES no longer delays a snapshot, because a few large entries could fill the memory. */
#define LARGE_LOG_BYTES (2 * MICROCLUSTER_MIN_LOG_BYTES)

#define MIN_FREED_BYTES (4 << 20)
/* A node soon reuses less memory than this, so returning it would only cause page faults. */
#define MIN_RETURNED_BYTES (32 << 20)

/* The pause after a snapshot that has failed. libdqlite would try again after every entry. */
#define RETRY_MS 30000

/* Defined by the patch keep-rowids. The source package can also be linked to an unpatched SQLite. */
extern const int microcluster_vacuum_keeps_rowids __attribute__((weak));

void microcluster_init_storage(struct microcluster_storage *s, struct raft *r, struct sqlite3_vfs *vfs)
{
	struct uv *uv = r->io->impl;
	s->vfs = vfs;
	s->directory = uv->dir;
	s->record.fd = -1;
	s->usage.capacity = s->usage.memory = s->usage.unused_memory = MICROCLUSTER_UNLIMITED;
	r->storage = uv->storage = s;
}

/* Makes the snapshot interval follow the size of the databases. Call it before the node starts. */
MICROCLUSTER_EXPORT void microcluster_scale_snapshots(dqlite_node *node, double scale)
{
	node->raft.storage->interval_scale = scale;
}

bool microcluster_can_compact(void)
{
	return &microcluster_vacuum_keeps_rowids != NULL;
}

bool microcluster_is_vacuum(sqlite3_stmt *stmt)
{
	return sqlite3_strnicmp(sqlite3_sql(stmt), "VACUUM", 6) == 0;
}

/* Updates `storage->log`. No snapshot may be in progress. */
static void scan_log(struct raft *r)
{
	struct microcluster_storage *s = r->storage;
	raft_index snapshot_index = logSnapshotIndex(r->log);
	if (s->log.snapshot_index != snapshot_index) {
		/* Start at the oldest entry, because a crash can leave a compaction behind a snapshot. */
		memset(&s->log, 0, sizeof s->log);
		s->log.snapshot_index = snapshot_index;
		s->log.scanned_index = r->log->offset;
		/* After a compaction, and after a snapshot from the leader, the log has no older entry. */
		s->has_unused_memory |= r->log->offset == snapshot_index;
		/* A snapshot has dropped entries, and has kept the WAL from being emptied. A small log soon reuses that memory. */
		s->has_unused_memory |= microcluster_database_bytes(s->vfs) / MICROCLUSTER_DATABASE_TO_LOG_RATIO > MICROCLUSTER_MIN_LOG_BYTES;
	}
	/* A leader whose own write has failed can have dropped entries that it has applied. */
	while (s->log.scanned_index < r->last_applied && s->log.scanned_index < logLastIndex(r->log)) {
		const struct raft_entry *entry = logGet(r->log, ++s->log.scanned_index);
		if (s->log.scanned_index > snapshot_index) {
			s->log.bytes += entry->buf.len;
		}
		if (microcluster_is_compaction(entry)) {
			/* Only whole segments can be deleted, so the snapshot must cover all entries of this one. */
			microcluster_end_segment(r->io);
			s->log.compaction_end = logLastIndex(r->log);
		}
	}
}

/* Whether a snapshot would release much disk space: that of a few large entries, or that of deleted rows. */
static bool would_release_space(const struct microcluster_storage *s)
{
	uint64_t freed = s->data.peak_bytes - s->data.bytes;
	bool has_shrunk = freed >= MIN_FREED_BYTES && freed >= s->data.peak_bytes / MICROCLUSTER_DATABASE_TO_LOG_RATIO;
	return s->capacity > 0 && (has_shrunk || s->log.bytes >= microcluster_log_share(s));
}

static bool has_interval_passed(struct raft *r)
{
	struct microcluster_storage *s = r->storage;
	raft_index entries = r->last_applied - s->log.snapshot_index;
	if (s->interval_scale == 0) {
		return entries >= r->snapshot.threshold;
	}
	bool is_long = entries >= MIN_ENTRIES * s->interval_scale || s->log.bytes >= LARGE_LOG_BYTES * s->interval_scale;
	return entries >= MAX_ENTRIES * s->interval_scale ||
	       (is_long && s->log.bytes >= microcluster_interval_bytes(s, microcluster_database_bytes(s->vfs)));
}

/* Returns whether the caller must take a snapshot now. None may be in progress. */
bool microcluster_start_snapshot(struct raft *r)
{
	struct microcluster_storage *s = r->storage;
	scan_log(r);
	microcluster_begin_rewrite(r);
	raft_time now = r->io->time(r->io);
	bool is_compacted = s->log.compaction_end != 0 && r->last_applied >= s->log.compaction_end;
	bool is_possible = r->last_applied > s->log.snapshot_index && r->last_applied <= logLastIndex(r->log);
	bool has_failed = s->log.retry_at != 0;
	/* A snapshot before the end of a pending compaction would be followed by a second one at once. */
	bool is_wanted = s->log.compaction_end != 0 ? is_compacted : has_interval_passed(r) || would_release_space(s);
	bool is_due = has_failed ? now >= s->log.retry_at || microcluster_has_shortage_ended(s) : is_wanted;
	if (!is_possible || !is_due) {
		return false;
	}
	/* A snapshot that succeeds resets this. */
	s->log.retry_at = now + RETRY_MS;
	s->snapshot.discards_history = is_compacted;
	s->snapshot.data_bytes = s->data.bytes = s->data.peak_bytes = microcluster_data_bytes(s->vfs);
	return true;
}

/* How many entries remain before the snapshot in progress. Those since the previous one keep that one usable. */
unsigned microcluster_trailing_entries(struct raft *r)
{
	struct microcluster_storage *s = r->storage;
	if (s == NULL || s->interval_scale == 0) {
		return r->snapshot.trailing;
	}
	return (unsigned)(r->snapshot.pending.index - s->log.snapshot_index);
}

/* Called at each tick, and after a snapshot. */
void microcluster_release_memory(struct raft *r)
{
	struct microcluster_storage *s = r->storage;
	if (s == NULL || r->state == RAFT_UNAVAILABLE || r->snapshot.pending.term != 0 || r->snapshot.put.data != NULL) {
		return;
	}
	scan_log(r);
	microcluster_trim_log(r);
	bool has_truncated = s->has_unused_memory && microcluster_truncate_databases(s->vfs);
	s->has_unused_memory &= !has_truncated;
	/* SQLite has freed the changed pages of a large transaction, for example after a rollback. */
	if (has_truncated || sqlite3_memory_highwater(false) - sqlite3_memory_used() >= MIN_RETURNED_BYTES) {
		sqlite3_memory_highwater(true);
		microcluster_return_memory();
	}
}
