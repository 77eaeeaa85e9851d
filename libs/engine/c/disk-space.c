/* Keeps entries and snapshots from filling the disk (docs/internals/disk-space.md). */
#include <lz4.h>
#include <sys/statvfs.h>

#include "../src/raft/configuration.h"
#include "../src/raft/uv.h"
#include "../src/server.h"

/* How long the node reports an entry that it has rejected. */
#define REPORT_NS (3600 * 1000000000ULL)

/* Sets how much free space the node leaves. Call it before the node starts. */
MICROCLUSTER_EXPORT void microcluster_reserve_disk_space(dqlite_node *node, uint64_t bytes)
{
	node->raft.storage->reserved_bytes = bytes;
}

/* If the free space is unknown, the write itself decides. */
static uint64_t free_bytes(const struct microcluster_storage *s)
{
	struct statvfs status;
	return statvfs(s->directory, &status) == 0 ? (uint64_t)status.f_bavail * status.f_frsize : INT64_MAX;
}

/* The only voter reserves nothing, because the daemon does not stop it, and deletes and compactions need the space. */
static uint64_t reserved_bytes(struct raft *r)
{
	bool is_only_voter = r->state == RAFT_LEADER && configurationVoterCount(&r->configuration) == 1;
	return is_only_voter ? 0 : r->storage->reserved_bytes;
}

/* A snapshot closes the current segment, so it must leave room for the next one, or not even a delete would fit. */
uint64_t microcluster_snapshot_reserve(struct raft *r)
{
	struct uv *uv = r->io->impl;
	uint64_t reserved = reserved_bytes(r), segment = queue_empty(&uv->prepare_pool) ? uv->segment_size : 0;
	return reserved > segment ? reserved : segment;
}

/*
 * The free space with which a node works normally: the daemon rejects writes until 2.5 times the reserve is free, and
 * the log grows until the next snapshot.
 */
static uint64_t working_room(const struct uv *uv)
{
	return uv->storage->reserved_bytes * 5 / 2 + uv->segment_size + microcluster_log_share(uv->storage);
}

/*
 * Deletes the fallback files if a write of `bytes` would leave no working room, unless it would not leave `reserved`
 * even then. Returns how many bytes are missing for that.
 */
static uint64_t make_room(struct uv *uv, uint64_t bytes, uint64_t reserved)
{
	uint64_t available = free_bytes(uv->storage), needed = bytes + reserved;
	if (available < bytes + working_room(uv)) {
		uint64_t fallback = microcluster_fallback_bytes(uv);
		available += fallback > 0 && available + fallback >= needed ? microcluster_delete_fallback(uv) : fallback;
	}
	return available < needed ? needed - available : 0;
}

/* A delete of scattered rows can be as large as the data. Small entries must leave the room to the next snapshot. */
static void make_room_for_entry(struct uv *uv, uint64_t bytes, uint64_t reserved)
{
	if (bytes > uv->segment_size && uv->snapshot_put_work.data == NULL) {
		make_room(uv, bytes, reserved);
	}
}

/* Returns whether the leader may append an entry. Runs on the loop thread. */
bool microcluster_admit_entry(struct raft *r, uint64_t bytes)
{
	struct microcluster_storage *s = r->storage;
	if (s == NULL || r->state != RAFT_LEADER) {
		return true;
	}
	uint64_t reserved = reserved_bytes(r);
	make_room_for_entry(r->io->impl, bytes, reserved);
	uint64_t needed = microcluster_space_to_append(r->io, bytes, reserved);
	if (needed == 0 || free_bytes(s) >= needed) {
		return true;
	}
	s->rejected.bytes = bytes;
	s->rejected.needed_free_bytes = needed;
	s->rejected.at_ns = uv_hrtime();
	return false;
}

/*
 * A follower cannot reject entries, so the daemon stops it at the reserve. If a backlog arrives faster than the daemon
 * polls, the follower exits, and leaves the daemon room for its own files. Runs on the loop thread.
 */
void microcluster_prepare_append(struct uv *uv, const struct raft_entry *entries, unsigned count)
{
	struct microcluster_storage *s = uv->storage;
	if (s == NULL || ((struct raft *)uv->io->data)->state != RAFT_FOLLOWER) {
		return;
	}
	uint64_t bytes = 0;
	for (unsigned i = 0; i < count; i++) {
		make_room_for_entry(uv, entries[i].buf.len, 0);
		bytes += entries[i].buf.len;
	}
	uint64_t needed = s->reserved_bytes > 0 ? microcluster_space_to_append(uv->io, bytes, s->reserved_bytes / 8) : 0;
	if (needed > 0 && free_bytes(s) < needed + microcluster_unwritten_bytes(uv)) {
		microcluster_exit_on_error("append to the log", RAFT_NOSPACE);
	}
}

/* The size of the last rejected entry, if that was recent and it would still not fit; otherwise 0. Runs on any thread. */
uint64_t microcluster_rejected_bytes(const struct microcluster_storage *s)
{
	bool is_recent = s->rejected.bytes > 0 && uv_hrtime() - s->rejected.at_ns < REPORT_NS;
	return is_recent && free_bytes(s) < s->rejected.needed_free_bytes ? s->rejected.bytes : 0;
}

/*
 * An upper estimate of a snapshot's file, which compresses larger blocks. It compresses only until the estimate is down
 * to `sufficient`.
 */
static uint64_t estimate_size(const struct raft_snapshot *snapshot, uint64_t sufficient)
{
	enum { BLOCK = 4096 };
	char output[LZ4_COMPRESSBOUND(BLOCK)];
	uint64_t size = 0;
	for (unsigned i = 0; i < snapshot->n_bufs; i++) {
		size += snapshot->bufs[i].len;
	}
	for (unsigned i = 0; i < snapshot->n_bufs; i++) {
		const char *bytes = snapshot->bufs[i].base;
		for (size_t at = 0; at + BLOCK <= snapshot->bufs[i].len && size > sufficient; at += BLOCK) {
			size = size - BLOCK + (uint64_t)LZ4_compress_default(bytes + at, output, BLOCK, sizeof output);
		}
	}
	return size;
}

/* Returns whether the node may write the snapshot. Runs on a worker thread. */
bool microcluster_admit_snapshot(struct uv *uv, const struct raft_snapshot *snapshot, bool is_from_leader)
{
	struct microcluster_storage *s = uv->storage;
	uint64_t available = free_bytes(s), room = working_room(uv);
	uint64_t size = estimate_size(snapshot, available > room ? available - room : 0);
	uint64_t missing = make_room(uv, size, is_from_leader ? s->reserved_bytes : s->snapshot.reserved_bytes);
	s->postponed.free_bytes = available;
	s->postponed.missing_bytes = missing;
	return missing == 0;
}

/* Whether deleted rows and deleted files have made up for what the postponed snapshot was missing. */
bool microcluster_has_shortage_ended(const struct microcluster_storage *s)
{
	return s->postponed.missing_bytes > 0 && free_bytes(s) + s->snapshot.data_bytes >=
						     s->postponed.free_bytes + s->data.bytes + s->postponed.missing_bytes;
}

/*
 * Called on the worker thread when the node has stored a snapshot of its own. After a large delete or a shortage, the
 * fallback files are much larger than usual. If they kept the disk full, no write would lead to the next snapshot.
 */
void microcluster_finish_snapshot(struct uv *uv)
{
	struct microcluster_storage *s = uv->storage;
	uint64_t usual = microcluster_measure_snapshot(uv, s->snapshot.data_bytes) * 3 / 2 + uv->segment_size;
	if (s->capacity > 0 && microcluster_fallback_bytes(uv) > usual) {
		make_room(uv, 0, 0);
	}
}
