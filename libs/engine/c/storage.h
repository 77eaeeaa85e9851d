/* The state behind a node's decisions about its files (disk-space.md and storage.md in docs/internals). */

struct raft;
struct raft_buffer;
struct raft_entry;
struct raft_io;
struct raft_snapshot;
struct sqlite3_stmt;
struct sqlite3_vfs;
struct uv;
struct uvSegmentInfo;

/* `struct raft` and `struct uv` point to it. They have NULL in upstream's tests, which use them without a node. */
struct microcluster_storage {
	/* Constant while the node runs. */
	struct sqlite3_vfs *vfs;
	const char *directory;
	/* Multiplies the snapshot interval. If it is 0, libdqlite's fixed number of entries applies. */
	double interval_scale;
	uint64_t reserved_bytes;

	/* What the applied entries up to `scanned_index` mean for the snapshot after the one at `snapshot_index`. */
	struct {
		uint64_t snapshot_index, scanned_index, bytes;
		/* If the log has a compaction, the last entry that shares a segment with it or precedes it; otherwise 0. */
		uint64_t compaction_end;
		/* In Raft's time. */
		uint64_t retry_at;
	} log;
	bool has_unused_memory;
	/* The last entry that a snapshot has dropped from memory. */
	struct {
		uint64_t index, term;
	} before_log;

	/* Constant while a worker thread writes a snapshot. */
	struct {
		bool discards_history;
		uint64_t reserved_bytes, data_bytes;
	} snapshot;

	/* The size of the used pages after the entry `index`, and its maximum since the last snapshot began. */
	struct {
		uint64_t index, bytes, peak_bytes;
	} data;

	/* In bytes. Any thread may use these. The capacity is 0 if the supervisor has not set it. */
	_Atomic uint64_t capacity, saved_by_compression;
	/* What compression should save of the transactions that are committed in SQLite, but have no entry yet. */
	_Atomic uint64_t expected_saving;
	/* What the databases and the log can rely on, and what the process could get now. 0 if the supervisor has not set it. */
	struct {
		_Atomic uint64_t usable, allocatable;
	} memory;
	/* The size of the data, and the leader's `microcluster_resources`, at the last tick. */
	struct {
		_Atomic uint64_t data, capacity, memory, unused_memory;
	} usage;
	/* The last large transaction, and the last growth with the memory that it needs. A dry run reads them. */
	struct {
		_Atomic uint64_t transaction, database, needed;
	} judged;
	/* The last attempt at a snapshot. Nothing is missing if it has fitted. */
	struct {
		_Atomic uint64_t free_bytes, missing_bytes;
	} postponed;

	/* The last entry that did not fit on the disk. Any thread may read it. */
	struct {
		_Atomic uint64_t bytes, needed_free_bytes, at_ns;
	} rejected;

	/* The file of log-record.c, or -1, and the index that it has. */
	struct {
		int fd;
		uint64_t index;
	} record;

	/* Any thread may use these. */
	struct {
		_Atomic bool is_requested;
		_Atomic uint64_t unreadable_index;
	} rewrite;
	struct {
		_Atomic uint64_t expected_marker, done_marker, index;
		_Atomic uint32_t page_size, value;
	} hash;
};

/*
 * measurements.c. A snapshot writes the whole database, and the log between two snapshots is held in memory once or
 * twice. At this ratio, snapshots write four extra bytes for each byte of log, and the log uses at most half as much
 * memory as the database.
 */
#define MICROCLUSTER_DATABASE_TO_LOG_RATIO 4
#define MICROCLUSTER_MIN_LOG_BYTES (16 << 20)
uint64_t microcluster_capacity_flags(struct raft *r);
void microcluster_measure_usage(struct raft *r);
void microcluster_measure_restored(struct raft *r);
uint64_t microcluster_interval_bytes(const struct microcluster_storage *s, uint64_t database_bytes);
uint64_t microcluster_usual_log_bytes(const struct microcluster_storage *s, uint64_t database_bytes);
uint64_t microcluster_log_share(const struct microcluster_storage *s);
bool microcluster_is_compaction(const struct raft_entry *entry);

/* snapshot-policy.c */
void microcluster_init_storage(struct microcluster_storage *s, struct raft *r, struct sqlite3_vfs *vfs);
bool microcluster_is_vacuum(struct sqlite3_stmt *stmt);
bool microcluster_start_snapshot(struct raft *r);
unsigned microcluster_trailing_entries(struct raft *r);
void microcluster_release_memory(struct raft *r);
bool microcluster_can_compact(void);

/* stored-databases.inc.h */
uint64_t microcluster_database_bytes(struct sqlite3_vfs *vfs);
bool microcluster_truncate_databases(struct sqlite3_vfs *vfs);
uint64_t microcluster_data_bytes(struct sqlite3_vfs *vfs);
uint64_t microcluster_held_bytes(struct sqlite3_vfs *vfs);

/* In uv_append.c and replication.c. */
void microcluster_end_segment(struct raft_io *io);
void microcluster_snapshot_if_due(struct raft *r);

/* disk-space.c and log-space.inc.h. The client recognizes the message. */
#define MICROCLUSTER_LOG_FULL 0xff02
#define MICROCLUSTER_LOG_FULL_MESSAGE "the Raft log does not fit on the disk"
uint64_t microcluster_snapshot_reserve(struct raft *r);
bool microcluster_admit_entry(struct raft *r, uint64_t bytes);
uint64_t microcluster_rejected_bytes(const struct microcluster_storage *s);
void microcluster_prepare_append(struct uv *uv, const struct raft_entry *entries, unsigned count);
bool microcluster_admit_snapshot(struct uv *uv, const struct raft_snapshot *snapshot, bool is_from_leader);
bool microcluster_has_shortage_ended(const struct microcluster_storage *s);
void microcluster_finish_snapshot(struct uv *uv);
uint64_t microcluster_space_to_append(struct raft_io *io, uint64_t bytes, uint64_t reserved);
uint64_t microcluster_unwritten_bytes(struct uv *uv);

/* fallback-files.c */
uint64_t microcluster_fallback_bytes(struct uv *uv);
uint64_t microcluster_delete_fallback(struct uv *uv);
uint64_t microcluster_measure_snapshot(struct uv *uv, uint64_t data_bytes);

/* blank-free-pages.c */
void microcluster_blank_free_pages(struct raft_buffer *pages, size_t count);

/* memory-limit.c */
uint64_t microcluster_wal_room(struct raft *r);
void microcluster_trim_log(struct raft *r);
void microcluster_skip_segments(struct uv *uv, const struct raft_snapshot *snapshot, struct uvSegmentInfo *segments, size_t *count);

/* return-memory.c */
void microcluster_return_memory(void);
void microcluster_return_pages(size_t count);

/* stream-snapshots.inc.h */
bool microcluster_streams_snapshots(const struct uv *uv);
int microcluster_describe_file(const char *directory, const char *name, struct raft_buffer *description, char *error);

/* exit-on-error.c */
void microcluster_exit_on_error(const char *action, int status);

/* log-record.c */
int microcluster_create_record(struct uv *uv);
void microcluster_close_record(struct uv *uv);
void microcluster_record_vote(struct uv *uv);
void microcluster_raise_record(struct uv *uv, uint64_t index, bool is_new_file);
void microcluster_lower_record(struct uv *uv, uint64_t index);
void microcluster_stamp_batch(char *batch, unsigned entries, uint64_t first_index, size_t durable_bytes);

/* write-progress.c. A larger write to the log is split. The state of the parts begins as zeros. */
#define MICROCLUSTER_LONG_WRITE_BYTES (2 << 20)
struct microcluster_parts {
	uint64_t bytes, left, began_ns;
};
void microcluster_count_write(void);
int microcluster_write_parts(struct microcluster_parts *p, int fd, const char *data, size_t bytes);

/* rewrite-files.c */
void microcluster_begin_rewrite(struct raft *r);
void microcluster_replace_snapshot(struct raft *r, uint64_t follower, int status);

/* data-hash.c */
void microcluster_hash_at_marker(struct raft *r, const struct raft_buffer *entry);
