/* The state of local-snapshots.inc.h. Included by vfs.c. */
#include "../src/lib/queue.h"

#define FRAME_BUCKETS 1024

/* A hash table from page numbers to frames. Each bucket is a list, with the newest frame first. */
struct frame_table {
	struct vfsFrame *buckets[FRAME_BUCKETS];
	unsigned count;
};

struct local_readers {
	/* Guards this struct and its snapshots. While it is held, no main page changes and no committed frame is freed. */
	mtx_t mtx;
	/* The first `wal.count` frames of the WAL. Readers extend it, so applying an entry costs nothing. */
	struct frame_table wal;
	/* Differs between two snapshots that have different contents. */
	uint32_t version;
	queue snapshots;
	/* How many pages the running checkpoint has copied for them. */
	unsigned copies;
};
