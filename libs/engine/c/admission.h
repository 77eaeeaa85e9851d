/*
 * How the leader judges a transaction (docs/internals/memory.md).
 *
 * The pages decide whether a transaction needs room, and how much. Its statements only choose the limit that applies.
 * The leader judges on the writer's thread, before SQLite has committed. SQLite then rolls back a rejected transaction
 * by itself, so the other transactions of a shared commit are not affected. After a failed allocation, it may roll back
 * only the statement.
 */
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct exec;
struct leader;
struct microcluster_storage;
struct raft;
struct sqlite3;
struct sqlite3_stmt;
struct vfsFrame;

#define MICROCLUSTER_UNLIMITED UINT64_MAX
/* What SQLite gets for a rejected frame. The client gets `microcluster_writer.rejection` instead. */
#define MICROCLUSTER_IOERR_REJECTED (SQLITE_IOERR | (201 << 8))

/* Ordered from the most to the least permissive. A transaction has the strictest kind of its statements. */
enum microcluster_write_kind {
	MICROCLUSTER_NO_WRITE,
	/* A delete, or a write to a reserved table. An operator needs these to end a shortage. */
	MICROCLUSTER_RESERVED,
	MICROCLUSTER_SCHEMA_CHANGE,
	MICROCLUSTER_UPDATE,
	MICROCLUSTER_INSERT,
};

/* What a leader's nodes have, in bytes. Each is MICROCLUSTER_UNLIMITED if it is not known. */
struct microcluster_resources {
	/* Of a majority of the voters. */
	uint64_t capacity, memory;
	/* What the smallest node that must hold a transaction has left. */
	uint64_t unused_memory;
};

/* A connection's write transaction. The loop thread uses it between statements, and the writer's thread during one. */
struct microcluster_writer {
	struct microcluster_storage *storage;
	struct microcluster_resources resources;
	enum microcluster_write_kind kind;
	/* The size of the node's other databases. */
	uint64_t other_bytes;
	/* What it has allocated since the process's memory was last measured, and the least such measurement, or 0. */
	uint64_t unmeasured_bytes, least_resident;
	/* The code is 0 unless the last statement was rejected. */
	struct {
		int code;
		char message[192];
	} rejection;
};

/* In bytes. */
struct microcluster_growth {
	uint64_t before, added;
};

/* A transaction whose last frame has just been written. */
struct microcluster_commit {
	struct vfsFrame **frames;
	uint32_t n_frames, page_size;
	enum microcluster_write_kind kind;
	/* With and without the free pages. */
	struct microcluster_growth database, data;
};

/* Heartbeats, and deletes whose triggers insert rows, can also need a few new pages. */
static inline bool microcluster_is_small(struct microcluster_growth growth)
{
	return growth.added <= 128 << 10;
}

static inline bool microcluster_is_mostly_new(const struct microcluster_commit *c, struct microcluster_growth growth)
{
	return growth.added > (uint64_t)c->n_frames * c->page_size / 2;
}

/* A large delete can add more, for example to a full-text index, but it mainly changes existing pages. */
static inline bool microcluster_is_exempt(const struct microcluster_commit *c, struct microcluster_growth growth)
{
	return (c->kind < MICROCLUSTER_UPDATE && microcluster_is_small(growth)) ||
	       (c->kind < MICROCLUSTER_SCHEMA_CHANGE && !microcluster_is_mostly_new(c, growth));
}

/* A small transaction may cross a limit. Otherwise the database would stop just below it, and not be reported as full. */
static inline uint64_t microcluster_judged_bytes(struct microcluster_growth growth)
{
	return growth.before + (microcluster_is_small(growth) ? 0 : growth.added);
}

/* rejections.c. Both return false. */
bool microcluster_reject(struct microcluster_writer *w, int code, const char *format, ...);
bool microcluster_reject_growth(struct microcluster_writer *w, int code, const char *resource, uint64_t size, uint64_t needed, uint64_t available);

/* write-kind.c */
void microcluster_note_action(int action, const char *table, const char *database);
int microcluster_prepare(struct exec *req);

/* admit-frames.inc.h */
void microcluster_set_writer(struct sqlite3 *conn, struct microcluster_writer *w);
struct microcluster_writer *microcluster_writer_of(struct sqlite3 *conn);
const void *microcluster_page_of(const struct vfsFrame *frame);

/* admit-statements.c */
void microcluster_begin_write(struct exec *req);
void microcluster_end_write(struct leader *leader);
bool microcluster_was_rejected(struct leader *leader);

/* allocator.c */
int microcluster_step(struct sqlite3_stmt *stmt);
void microcluster_lift_allocation_limit(void);

/* capacity.c */
bool microcluster_fits_capacity(struct microcluster_writer *w, const struct microcluster_commit *c);
void microcluster_credit_compression(struct microcluster_storage *s, bool is_admitted);
char *microcluster_describe_usage(const struct microcluster_storage *s);

/* memory-limit.c */
bool microcluster_fits_heap(struct microcluster_writer *w, uint64_t bytes);
bool microcluster_fits_transaction(struct microcluster_writer *w, uint32_t count, uint32_t page_size);
bool microcluster_fits_memory(struct microcluster_writer *w, const struct microcluster_commit *c);
char *microcluster_describe_memory(struct microcluster_storage *s);

/* measurements.c */
struct microcluster_resources microcluster_measure_resources(struct raft *r);
uint64_t microcluster_anonymous_bytes(void);
