/*
 * Limits the data, so that a quorum always has room for its next snapshot (docs/internals/disk-space.md).
 *
 * A node's capacity is the disk space that its files have or could get. Its supervisor measures it, and a follower
 * reports it with each response to AppendEntries. Runs on the loop thread, unless a comment says otherwise.
 */
#include "../src/raft/configuration.h"
#include "../src/raft/log.h"
#include "../src/raft/progress.h"
#include "../src/server.h"

/* The capacity takes the upper half of a response's feature flags, which no other build reads. 0 means no limit. */
#define FLAGS_SHIFT 32
#define FLAGS_UNIT 65536

/* Runs on any thread. */
MICROCLUSTER_EXPORT void microcluster_set_capacity(dqlite_node *node, uint64_t bytes)
{
	node->raft.storage->capacity = bytes;
}

uint64_t microcluster_capacity_flags(struct raft *r)
{
	struct microcluster_storage *s = r->storage;
	if (s == NULL || s->capacity == 0) {
		return 0;
	}
	/* While its snapshot is postponed, a node cannot reuse the space of its files. */
	uint64_t units = (s->postponed.missing_bytes > 0 ? s->postponed.free_bytes : s->capacity) / FLAGS_UNIT + 1;
	return units > UINT32_MAX ? 0 : units << FLAGS_SHIFT;
}

/* A voter that lags behind the leader's snapshot has no capacity, because the others form the quorum. */
static uint64_t voter_capacity(struct raft *r, unsigned i)
{
	const struct raft_server *server = &r->configuration.servers[i];
	bool is_self = server->id == r->id;
	if (server->role != RAFT_VOTER || (!is_self && progressMatchIndex(r, i) < logSnapshotIndex(r->log))) {
		return 0;
	}
	uint64_t units = (is_self ? microcluster_capacity_flags(r) : progressGetFeatures(r, i)) >> FLAGS_SHIFT;
	return units == 0 ? UINT64_MAX : units * FLAGS_UNIT;
}

/* The largest capacity that a majority of the voters has, or 0 if no limit is known. A minority cannot stop writes. */
static uint64_t quorum_capacity(struct raft *r)
{
	uint64_t largest = 0;
	for (unsigned i = 0; r->state == RAFT_LEADER && i < r->configuration.n; i++) {
		uint64_t candidate = voter_capacity(r, i);
		if (candidate <= largest) {
			continue;
		}
		unsigned voters = 0;
		for (unsigned j = 0; j < r->configuration.n; j++) {
			voters += voter_capacity(r, j) >= candidate;
		}
		if (voters > configurationVoterCount(&r->configuration) / 2) {
			largest = candidate;
		}
	}
	return largest == UINT64_MAX ? 0 : largest;
}

/*
 * Room for two snapshots, a log of half the data, and an entry that rewrites all pages. It assumes that the data since
 * the last snapshot cannot be compressed.
 */
static uint64_t needed_capacity(const struct microcluster_storage *s, uint64_t data_bytes)
{
	uint64_t saved = s->saved_by_compression;
	uint64_t snapshot = data_bytes > saved ? data_bytes - saved : 0;
	return 2 * snapshot + data_bytes / 2 + data_bytes;
}

/* Returns whether the leader may add `bytes` to the data. */
bool microcluster_admit_growth(struct raft *r, uint64_t bytes)
{
	struct microcluster_storage *s = r->storage;
	uint64_t capacity = s != NULL ? quorum_capacity(r) : 0;
	return capacity == 0 || needed_capacity(s, microcluster_data_bytes(s->vfs) + bytes) <= capacity;
}

/* Called at each tick, because the data's size costs a search of the WAL. */
void microcluster_measure_usage(struct raft *r)
{
	struct microcluster_storage *s = r->storage;
	if (s == NULL || r->state == RAFT_UNAVAILABLE) {
		return;
	}
	if (s->data.index != r->last_applied) {
		s->data.index = r->last_applied;
		s->data.bytes = microcluster_data_bytes(s->vfs);
		s->data.peak_bytes = s->data.bytes > s->data.peak_bytes ? s->data.bytes : s->data.peak_bytes;
	}
	s->usage.needed = needed_capacity(s, s->data.bytes);
	s->usage.available = quorum_capacity(r);
}

/* The value of `PRAGMA microcluster_disk_usage`. Runs on any thread. */
char *microcluster_describe_usage(const struct microcluster_storage *s)
{
	return sqlite3_mprintf("%llu %llu", (sqlite3_uint64)s->usage.needed, (sqlite3_uint64)s->usage.available);
}

/* Called when the databases have been loaded from the newest snapshot. */
void microcluster_measure_restored(struct raft *r)
{
	struct microcluster_storage *s = r->storage;
	if (s != NULL) {
		s->data.bytes = s->data.peak_bytes = microcluster_data_bytes(s->vfs);
		microcluster_measure_snapshot(r->io->impl, s->data.bytes);
	}
}
