/*
 * Measures a node's data and log, and collects the memory and the disk space that the nodes report. It decides nothing,
 * and calls none of the files that do. Runs on the loop thread, unless a comment says otherwise.
 *
 * A supervisor measures what its node can get, and a follower reports that with each response to AppendEntries, in bits
 * of the feature flags that no other build reads. A node's capacity is the disk space that its files have or could get.
 */
#include <stdio.h>
#include <unistd.h>

#include "../src/command.h"
#include "../src/raft/configuration.h"
#include "../src/raft/log.h"
#include "../src/raft/progress.h"
#include "../src/raft/uv.h"
#include "../src/server.h"

/* A field is 0 if the amount is unknown, or too large for it. */
#define MEMORY_SHIFT 2
#define MEMORY_MASK 0x1fff
#define MEMORY_UNIT (4 << 20)
#define CAPACITY_SHIFT 32
#define CAPACITY_UNIT 65536

/* A follower can be silent for a few seconds while it applies a large entry. */
#define OFFLINE_MS 10000

/* Limits the memory that the log of a large database takes. */
#define MAX_LOG_BYTES (512 << 20)
/* A database at its limit takes 2/7 of the capacity, so this is the usual ratio for a disk that is too small for those. */
#define CAPACITY_TO_LOG_RATIO 14

/* Runs on any thread. */
MICROCLUSTER_EXPORT void microcluster_set_capacity(dqlite_node *node, uint64_t bytes)
{
	node->raft.storage->capacity = bytes;
}

/* Runs on any thread. */
MICROCLUSTER_EXPORT void microcluster_set_memory(dqlite_node *node, uint64_t usable, uint64_t allocatable)
{
	node->raft.storage->memory.usable = usable;
	node->raft.storage->memory.allocatable = allocatable;
}

/* This node's capacity and memory, for its responses. */
uint64_t microcluster_capacity_flags(struct raft *r)
{
	struct microcluster_storage *s = r->storage;
	if (s == NULL) {
		return 0;
	}
	/* While its snapshot is postponed, a node cannot reuse the space of its files. */
	uint64_t capacity = (s->postponed.missing_bytes > 0 ? s->postponed.free_bytes : s->capacity) / CAPACITY_UNIT + 1;
	uint64_t memory = (s->memory.usable + MEMORY_UNIT - 1) / MEMORY_UNIT;
	return (s->capacity == 0 || capacity > UINT32_MAX ? 0 : capacity << CAPACITY_SHIFT) |
	       (memory > MEMORY_MASK ? 0 : memory << MEMORY_SHIFT);
}

static uint64_t flags_of(struct raft *r, unsigned i)
{
	return r->configuration.servers[i].id == r->id ? microcluster_capacity_flags(r) : progressGetFeatures(r, i);
}

static uint64_t capacity_of(struct raft *r, unsigned i)
{
	uint64_t units = flags_of(r, i) >> CAPACITY_SHIFT;
	return units == 0 ? MICROCLUSTER_UNLIMITED : units * CAPACITY_UNIT;
}

static uint64_t memory_of(struct raft *r, unsigned i)
{
	bool is_leader = r->configuration.servers[i].id == r->id;
	uint64_t bytes = is_leader ? r->storage->memory.usable : ((flags_of(r, i) >> MEMORY_SHIFT) & MEMORY_MASK) * MEMORY_UNIT;
	return bytes == 0 ? MICROCLUSTER_UNLIMITED : bytes;
}

/* A voter that lags behind the leader's snapshot has nothing, because the others form the quorum. */
static uint64_t voter_has(struct raft *r, unsigned i, uint64_t (*amount_of)(struct raft *, unsigned))
{
	const struct raft_server *server = &r->configuration.servers[i];
	bool lags = server->id != r->id && progressMatchIndex(r, i) < logSnapshotIndex(r->log);
	return server->role != RAFT_VOTER || lags ? 0 : amount_of(r, i);
}

/* The largest amount that a majority of the voters has, so that a minority cannot stop writes. 0 if there is none. */
static uint64_t quorum_has(struct raft *r, uint64_t (*amount_of)(struct raft *, unsigned))
{
	uint64_t largest = 0;
	for (unsigned i = 0; i < r->configuration.n; i++) {
		uint64_t candidate = voter_has(r, i, amount_of);
		if (candidate <= largest) {
			continue;
		}
		unsigned voters = 0;
		for (unsigned j = 0; j < r->configuration.n; j++) {
			voters += voter_has(r, j, amount_of) >= candidate;
		}
		if (voters > configurationVoterCount(&r->configuration) / 2) {
			largest = candidate;
		}
	}
	return largest;
}

/*
 * A spare receives no entry. An offline node receives a large one as part of a snapshot. The stand-by of an only voter
 * must not limit it.
 */
static bool holds_transactions(struct raft *r, unsigned i)
{
	const struct raft_server *server = &r->configuration.servers[i];
	raft_time silence = r->io->time(r->io) - r->leader_state.progress[i].follower.responded_at;
	bool counts = server->role != RAFT_SPARE && configurationVoterCount(&r->configuration) > 1;
	return server->id == r->id || (counts && silence < OFFLINE_MS);
}

static uint64_t remaining(uint64_t amount, uint64_t used)
{
	return amount == MICROCLUSTER_UNLIMITED ? amount : amount > used ? amount - used : 0;
}

static uint64_t or_unlimited(uint64_t amount)
{
	return amount == 0 ? MICROCLUSTER_UNLIMITED : amount;
}

struct microcluster_resources microcluster_measure_resources(struct raft *r)
{
	struct microcluster_storage *s = r->storage;
	if (s == NULL || r->state != RAFT_LEADER || r->leader_state.progress == NULL) {
		uint64_t unknown = MICROCLUSTER_UNLIMITED;
		return (struct microcluster_resources){ unknown, unknown, unknown };
	}
	uint64_t least = MICROCLUSTER_UNLIMITED;
	for (unsigned i = 0; i < r->configuration.n; i++) {
		least = holds_transactions(r, i) && memory_of(r, i) < least ? memory_of(r, i) : least;
	}
	/* Every node holds about as much as its leader. */
	return (struct microcluster_resources){
		.capacity = or_unlimited(quorum_has(r, capacity_of)),
		.memory = or_unlimited(quorum_has(r, memory_of)),
		.unused_memory = remaining(least, microcluster_held_bytes(s->vfs) + r->log->bytes),
	};
}

/* The process's resident memory without the page cache, or 0 if it is unknown. Runs on any thread. */
uint64_t microcluster_anonymous_bytes(void)
{
	unsigned long long resident = 0, shared = 0;
	FILE *file = fopen("/proc/self/statm", "re");
	bool is_read = file != NULL && fscanf(file, "%*u %llu %llu", &resident, &shared) == 2;
	if (file != NULL) {
		fclose(file);
	}
	return is_read ? (resident - shared) * (uint64_t)sysconf(_SC_PAGESIZE) : 0;
}

/* Called at each tick and for a report, but not for each write, because the data's size costs a search of the WAL. */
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
	struct microcluster_resources resources = microcluster_measure_resources(r);
	s->usage.data = s->data.bytes;
	s->usage.capacity = resources.capacity;
	s->usage.memory = resources.memory;
	s->usage.unused_memory = resources.unused_memory;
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

/* The size of the entries that lead to a snapshot. */
uint64_t microcluster_interval_bytes(const struct microcluster_storage *s, uint64_t database_bytes)
{
	uint64_t bytes = database_bytes / MICROCLUSTER_DATABASE_TO_LOG_RATIO;
	bytes = bytes < MICROCLUSTER_MIN_LOG_BYTES ? MICROCLUSTER_MIN_LOG_BYTES : bytes > MAX_LOG_BYTES ? MAX_LOG_BYTES : bytes;
	return (uint64_t)(bytes * s->interval_scale);
}

/* The size of the entries between two snapshots, unless one of them is larger than a segment. */
uint64_t microcluster_usual_log_bytes(const struct microcluster_storage *s, uint64_t database_bytes)
{
	return microcluster_interval_bytes(s, database_bytes) + UV__MAX_SEGMENT_SIZE;
}

/* How much disk space the entries between two snapshots may take, or 0 if the capacity is unknown. Runs on any thread. */
uint64_t microcluster_log_share(const struct microcluster_storage *s)
{
	return s->capacity / CAPACITY_TO_LOG_RATIO;
}

/* Reads the flag that the leader has set in the entry of a VACUUM, without decoding the pages. */
bool microcluster_is_compaction(const struct raft_entry *entry)
{
	struct cursor cursor = { entry->buf.base, entry->buf.len };
	uint8_t format, type, is_commit, flag;
	uint16_t padding;
	uint32_t unused;
	uint64_t transaction;
	text_t name;
	return entry->type == RAFT_COMMAND && uint8__decode(&cursor, &format) == 0 &&
	       uint8__decode(&cursor, &type) == 0 && type == COMMAND_FRAMES && uint16__decode(&cursor, &padding) == 0 &&
	       uint32__decode(&cursor, &unused) == 0 && text__decode(&cursor, &name) == 0 &&
	       uint64__decode(&cursor, &transaction) == 0 && uint32__decode(&cursor, &unused) == 0 &&
	       uint8__decode(&cursor, &is_commit) == 0 && uint8__decode(&cursor, &flag) == 0 && flag == 1;
}
