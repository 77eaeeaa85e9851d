/*
 * Limits the data, so that a quorum always has room for its next snapshot (docs/internals/disk-space.md). Runs on the
 * writer's thread, unless a comment says otherwise.
 */
#include <lz4.h>
#include <sqlite3.h>
#include <string.h>

/* Only new rows stop at the limit. Other writes may exceed it by a tenth, so that a full cluster accepts its backup. */
#define TOLERANCE 10

/* Room for two snapshots, a log of half the data, and an entry that rewrites all pages. */
static uint64_t needed_capacity(uint64_t data_bytes, uint64_t saved_bytes)
{
	uint64_t snapshot = data_bytes > saved_bytes ? data_bytes - saved_bytes : 0;
	return 2 * snapshot + data_bytes / 2 + data_bytes;
}

/* How much of the new data a snapshot would save. It compresses evenly spaced runs of pages, as large as its blocks. */
static uint64_t estimate_saving(const struct microcluster_commit *c)
{
	enum { RUN_BYTES = 65536, MAX_RUNS = 128 };
	char input[RUN_BYTES], output[LZ4_COMPRESSBOUND(RUN_BYTES)];
	uint64_t run_pages = RUN_BYTES / c->page_size, runs = c->n_frames / run_pages;
	uint64_t samples = runs < MAX_RUNS ? runs : MAX_RUNS, saved = 0;
	for (uint64_t sample = 0; sample < samples; sample++) {
		struct vfsFrame **frames = c->frames + sample * runs / samples * run_pages;
		for (uint64_t i = 0; i < run_pages; i++) {
			memcpy(input + i * c->page_size, microcluster_page_of(frames[i]), c->page_size);
		}
		int bytes = LZ4_compress_default(input, output, RUN_BYTES, sizeof output);
		saved += bytes < RUN_BYTES ? (uint64_t)(RUN_BYTES - bytes) : 0;
	}
	return samples == 0 ? 0 : c->data.added * saved / (samples * RUN_BYTES);
}

/* Beyond the tolerance, even a write that adds nothing is rejected, because its entry takes the room of a delete. */
bool microcluster_fits_capacity(struct microcluster_writer *w, const struct microcluster_commit *c)
{
	struct microcluster_storage *s = w->storage;
	uint64_t capacity = w->resources.capacity, data = microcluster_judged_bytes(c->data);
	uint64_t saved = s->saved_by_compression + s->expected_saving;
	if (needed_capacity(data, saved) <= capacity || microcluster_is_exempt(c, c->data)) {
		return true;
	}
	uint64_t saving = data > c->data.before ? estimate_saving(c) : 0, needed = needed_capacity(data, saved + saving);
	bool adds_rows = c->kind == MICROCLUSTER_INSERT && c->data.added > 0;
	if (needed > capacity + (adds_rows ? 0 : capacity / TOLERANCE)) {
		return microcluster_reject_growth(w, SQLITE_FULL, "disk space", data, needed, capacity);
	}
	s->expected_saving += saving;
	return true;
}

/* Called on the loop thread with the verdict on an entry. The next snapshot replaces the estimate. */
void microcluster_credit_compression(struct microcluster_storage *s, bool is_admitted)
{
	uint64_t saving = s == NULL ? 0 : atomic_exchange(&s->expected_saving, 0);
	if (saving > 0 && is_admitted) {
		s->saved_by_compression += saving;
	}
}

/* The value of `PRAGMA microcluster_disk_usage`. Runs on any thread. */
char *microcluster_describe_usage(const struct microcluster_storage *s)
{
	sqlite3_uint64 needed = needed_capacity(s->usage.data, s->saved_by_compression), capacity = s->usage.capacity;
	return sqlite3_mprintf("%llu %llu", needed, capacity == MICROCLUSTER_UNLIMITED ? 0 : capacity);
}
