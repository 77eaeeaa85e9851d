/*
 * Limits the data, so that a quorum always has room for its next snapshot (docs/internals/disk-space.md).
 *
 * A node's capacity is the disk space that its files have or could get. Its supervisor measures it, and a follower
 * reports it with each response to AppendEntries. Runs on the loop thread, unless a comment says otherwise.
 */
#include <lz4.h>

#include "../src/raft/configuration.h"
#include "../src/raft/log.h"
#include "../src/raft/progress.h"
#include "../src/server.h"

/* The capacity takes the upper half of a response's feature flags, which no other build reads. 0 means no limit. */
#define FLAGS_SHIFT 32
#define FLAGS_UNIT 65536

/* A restore or a migration may exceed the limit by a tenth, as updates may, so that a full cluster accepts its backup. */
#define SCHEMA_CHANGE_TOLERANCE 10

/* Runs on any thread. */
MICROCLUSTER_EXPORT void microcluster_set_capacity(dqlite_node *node, uint64_t bytes)
{
	node->raft.storage->capacity = bytes;
}

/* This node's capacity and memory, for its responses. */
uint64_t microcluster_capacity_flags(struct raft *r)
{
	struct microcluster_storage *s = r->storage;
	if (s == NULL) {
		return 0;
	}
	/* While its snapshot is postponed, a node cannot reuse the space of its files. */
	uint64_t units = (s->postponed.missing_bytes > 0 ? s->postponed.free_bytes : s->capacity) / FLAGS_UNIT + 1;
	return (s->capacity == 0 || units > UINT32_MAX ? 0 : units << FLAGS_SHIFT) | microcluster_memory_flags(s);
}

/* What a node has last reported to this leader. */
uint64_t microcluster_flags_of(struct raft *r, unsigned i)
{
	return r->configuration.servers[i].id == r->id ? microcluster_capacity_flags(r) : progressGetFeatures(r, i);
}

static uint64_t capacity_in(uint64_t flags)
{
	uint64_t units = flags >> FLAGS_SHIFT;
	return units == 0 ? UINT64_MAX : units * FLAGS_UNIT;
}

/* A voter that lags behind the leader's snapshot has nothing, because the others form the quorum. */
static uint64_t voter_has(struct raft *r, unsigned i, uint64_t (*amount_in)(uint64_t flags))
{
	const struct raft_server *server = &r->configuration.servers[i];
	bool lags = server->id != r->id && progressMatchIndex(r, i) < logSnapshotIndex(r->log);
	return server->role != RAFT_VOTER || lags ? 0 : amount_in(microcluster_flags_of(r, i));
}

/* The largest amount that a majority of the voters has, or 0 if no limit is known. A minority cannot stop writes. */
uint64_t microcluster_quorum_has(struct raft *r, uint64_t (*amount_in)(uint64_t flags))
{
	uint64_t largest = 0;
	for (unsigned i = 0; r->state == RAFT_LEADER && i < r->configuration.n; i++) {
		uint64_t candidate = voter_has(r, i, amount_in);
		if (candidate <= largest) {
			continue;
		}
		unsigned voters = 0;
		for (unsigned j = 0; j < r->configuration.n; j++) {
			voters += voter_has(r, j, amount_in) >= candidate;
		}
		if (voters > configurationVoterCount(&r->configuration) / 2) {
			largest = candidate;
		}
	}
	return largest == UINT64_MAX ? 0 : largest;
}

/* Room for two snapshots, a log of half the data, and an entry that rewrites all pages. */
static uint64_t needed_capacity(uint64_t data_bytes, uint64_t saved_bytes)
{
	uint64_t snapshot = data_bytes > saved_bytes ? data_bytes - saved_bytes : 0;
	return 2 * snapshot + data_bytes / 2 + data_bytes;
}

/* How much of the new data a snapshot would save. It compresses evenly spaced runs of pages, as large as its blocks. */
static uint64_t estimate_saving(const struct microcluster_growth *growth)
{
	enum { RUN_BYTES = 65536, MAX_RUNS = 128 };
	char input[RUN_BYTES], output[LZ4_COMPRESSBOUND(RUN_BYTES)];
	uint64_t run_pages = RUN_BYTES / growth->page_size, runs = growth->transaction->n_pages / run_pages;
	uint64_t samples = runs < MAX_RUNS ? runs : MAX_RUNS, saved = 0;
	for (uint64_t sample = 0; sample < samples; sample++) {
		void **pages = growth->transaction->pages + sample * runs / samples * run_pages;
		for (uint64_t i = 0; i < run_pages; i++) {
			memcpy(input + i * growth->page_size, pages[i], growth->page_size);
		}
		int bytes = LZ4_compress_default(input, output, RUN_BYTES, sizeof output);
		saved += bytes < RUN_BYTES ? (uint64_t)(RUN_BYTES - bytes) : 0;
	}
	return samples == 0 ? 0 : growth->data_bytes * saved / (samples * RUN_BYTES);
}

/* Returns whether the leader may commit a transaction that adds to the data. */
bool microcluster_admit_growth(struct raft *r, struct microcluster_growth *growth)
{
	struct microcluster_storage *s = r->storage;
	uint64_t capacity = s != NULL && growth->data_bytes > 0 ? microcluster_quorum_has(r, capacity_in) : 0;
	if (capacity == 0) {
		return true;
	}
	uint64_t data_bytes = microcluster_data_bytes(s->vfs) + growth->data_bytes;
	if (needed_capacity(data_bytes, s->saved_by_compression) <= capacity) {
		return true;
	}
	growth->saved_bytes = estimate_saving(growth);
	uint64_t tolerance = growth->changes_schema ? capacity / SCHEMA_CHANGE_TOLERANCE : 0;
	return needed_capacity(data_bytes, s->saved_by_compression + growth->saved_bytes) <= capacity + tolerance;
}

/* Called when the leader has admitted the entry too. The next snapshot replaces the estimate. */
void microcluster_credit_compression(struct raft *r, const struct microcluster_growth *growth)
{
	if (growth->saved_bytes > 0) {
		r->storage->saved_by_compression += growth->saved_bytes;
	}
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
	s->usage.needed = needed_capacity(s->data.bytes, s->saved_by_compression);
	s->usage.available = microcluster_quorum_has(r, capacity_in);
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
