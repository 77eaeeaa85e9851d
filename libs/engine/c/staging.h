/* What libdqlite, write-queue.inc.h, shared-commits.inc.h and staged-frames.inc.h know about each other. */
#include <stdbool.h>
#include <stddef.h>

struct db;
struct sqlite3;
struct vfsTransaction;

/* A copy of SQLite's WAL index. */
struct microcluster_index {
	unsigned char *bytes;
	size_t size;
};

/* The staged frames of a WAL. Only the loop thread changes it. It holds the WAL's mutex to change `n_frames`. */
struct microcluster_staging {
	unsigned n_frames;
	unsigned n_in_flight;                /* The first of `n_frames`, which Raft is replicating. */
	unsigned n_since_lock;               /* Frames staged since the write lock was last free. */
	struct microcluster_index latest;    /* Lists all staged frames. */
	struct microcluster_index in_flight; /* Lists those that are in flight. */
	bool is_lent;                        /* A connection has borrowed the write lock. */
	bool is_discarded;                   /* The frames will never be published. */
};

bool microcluster_uses_extensions(struct sqlite3 *conn);
bool microcluster_has_staged(struct sqlite3 *conn);
bool microcluster_may_stage_more(struct sqlite3 *conn);
void microcluster_begin_staging(struct sqlite3 *conn);
bool microcluster_end_staging(struct sqlite3 *conn, bool may_stage);
struct vfsTransaction microcluster_collect_staged(struct sqlite3 *conn);
void microcluster_publish_staged(struct sqlite3 *conn);
void microcluster_discard_staged(struct sqlite3 *conn);
bool microcluster_apply_shared(struct db *db);
