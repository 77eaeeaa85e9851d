/* Keeps entries and snapshots from filling the disk (docs/internals/engine.md). */
#include <lz4.h>
#include <sys/statvfs.h>

#include "../src/raft/configuration.h"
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
	return statvfs(s->directory, &status) == 0 ? (uint64_t)status.f_bavail * status.f_frsize : UINT64_MAX;
}

/* The only voter reserves nothing, because the daemon does not stop it, and deletes and compactions need the space. */
uint64_t microcluster_reserved_bytes(struct raft *r)
{
	bool is_only_voter = r->state == RAFT_LEADER && configurationVoterCount(&r->configuration) == 1;
	return is_only_voter ? 0 : r->storage->reserved_bytes;
}

/* Returns whether the leader may append an entry. Runs on the loop thread. */
bool microcluster_admit_entry(struct raft *r, uint64_t bytes)
{
	struct microcluster_storage *s = r->storage;
	if (s == NULL || r->state != RAFT_LEADER) {
		return true;
	}
	uint64_t needed = microcluster_space_to_append(r->io, bytes, microcluster_reserved_bytes(r));
	if (needed == 0 || free_bytes(s) >= needed) {
		return true;
	}
	s->rejected.bytes = bytes;
	s->rejected.needed_free_bytes = needed;
	s->rejected.at_ns = uv_hrtime();
	return false;
}

/* The size of the last rejected entry, if that was recent and it would still not fit; otherwise 0. Runs on any thread. */
uint64_t microcluster_rejected_bytes(const struct microcluster_storage *s)
{
	bool is_recent = s->rejected.bytes > 0 && uv_hrtime() - s->rejected.at_ns < REPORT_NS;
	return is_recent && free_bytes(s) < s->rejected.needed_free_bytes ? s->rejected.bytes : 0;
}

/* An upper estimate, because the file compresses larger blocks than single pages. */
static uint64_t compressed_size(const struct raft_buffer *page)
{
	char output[LZ4_COMPRESSBOUND(4096)];
	int size = LZ4_compress_default(page->base, output, (int)page->len, sizeof output);
	return size > 0 ? (uint64_t)size : page->len;
}

/* Runs on a worker thread. It compresses the pages only if they would not fit as they are. */
bool microcluster_snapshot_fits(const struct microcluster_storage *s, const struct raft_snapshot *snapshot)
{
	uint64_t available = free_bytes(s), needed = s->snapshot.reserved_bytes;
	for (unsigned i = 0; i < snapshot->n_bufs; i++) {
		needed += snapshot->bufs[i].len;
	}
	for (unsigned i = 0; i < snapshot->n_bufs && needed > available; i++) {
		needed = needed - snapshot->bufs[i].len + compressed_size(&snapshot->bufs[i]);
	}
	return needed <= available;
}
