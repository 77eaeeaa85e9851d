/* What libdqlite, wal-limit.inc.h and wal-usage.inc.h know about each other. */
#include <stdbool.h>
#include <stdint.h>

#include "../src/lib/queue.h"

struct sqlite3;

/* A transaction on the leader, which may be a single statement. It prevents checkpoints. */
struct microcluster_transaction {
	queue queue; /* In the list of its database, oldest first. */
	bool is_open;
	bool writes;
	bool is_explicit;       /* Its client decides when it ends. */
	uint64_t allowed_pages; /* What its connection has asked to retain, or 0. */
	uint64_t wal_pages;     /* The size of the WAL when it began. It is not ended unless that grows. */
	uint64_t began_at;      /* On Raft's clock, in milliseconds. */
	uint64_t overdue_at;    /* When it first retained more than its limit, or 0. */
};

/* In pages. */
struct microcluster_wal_usage {
	uint64_t wal, database;
	uint64_t allowed; /* What the connection has asked to retain, or 0. */
};

/* wal-usage.inc.h */
struct microcluster_wal_usage microcluster_wal_usage(struct sqlite3 *conn);
void microcluster_try_checkpoint(struct sqlite3 *conn);
