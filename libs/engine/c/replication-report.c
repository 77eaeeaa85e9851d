/* Measures on the leader how long each node takes to store an entry (docs/internals/replication.md). */
#include "../src/lib/buffer.h"
#include "../src/lib/serialize.h"
#include "../src/raft/log.h"
#include "../src/raft/progress.h"
#include "../src/utils.h"

/* BEGINS_TERMS announces the patch term-of-only-voter. */
enum { IS_LOADING_SNAPSHOT = 1, HAS_STORED = 2, BEGINS_TERMS = 4 };

/* A shorter silence is ordinary on a slow link, and is too short to make a healthy node look slow. */
enum { AWAY_MS = 2000 };

static bool is_replicated(struct raft *r, unsigned i)
{
	const struct raft_server *server = &r->configuration.servers[i];
	return server->role != RAFT_SPARE || server->id == r->leader_state.promotee_id;
}

/* How long the node has owed a response. An idle leader sends a heartbeat at least every second tick. */
static raft_time silence(struct raft *r, unsigned i, raft_time now)
{
	const struct microcluster_follower *f = &r->leader_state.progress[i].follower;
	raft_time due_at = f->responded_at + 2 * r->heartbeat_timeout;
	return r->configuration.servers[i].id == r->id || f->stored.at == 0 || now < due_at ? 0 : now - due_at;
}

static void time_node(struct raft *r, unsigned i, raft_time now)
{
	struct raft_progress *p = &r->leader_state.progress[i];
	struct microcluster_follower *f = &p->follower;
	raft_index last_index = logLastIndex(r->log);
	if (f->awaited.since == 0 && f->awaited.index < last_index) {
		f->awaited.index = last_index;
		f->awaited.since = now;
		f->awaited.was_interrupted = false;
	}
	f->awaited.was_interrupted |= f->stored.at == 0 || silence(r, i, now) > AWAY_MS;
	if (f->awaited.since != 0 && p->match_index >= f->awaited.index) {
		/* Once a node has all entries, the time that it was away says nothing about the next one. */
		bool has_returned = f->awaited.was_interrupted && p->match_index == last_index;
		f->stored.delay = has_returned ? 0 : now - f->awaited.since;
		f->stored.at = now;
		f->awaited.index = p->match_index;
		f->awaited.since = 0;
	}
}

/* Called at each tick, so that a write pays nothing for it. */
void microcluster_time_followers(struct raft *r)
{
	for (unsigned i = 0; r->state == RAFT_LEADER && i < r->configuration.n; i++) {
		struct microcluster_follower *f = &r->leader_state.progress[i].follower;
		if (is_replicated(r, i)) {
			time_node(r, i, r->io->time(r->io));
		} else {
			f->awaited.index = f->awaited.since = f->stored.at = f->stored.delay = 0;
		}
	}
}

/* The last delay counts for as long again, so that a slow disk does not look healthy between two writes. */
static raft_time lag(struct raft *r, unsigned i, raft_time now)
{
	const struct microcluster_follower *f = &r->leader_state.progress[i].follower;
	raft_time waiting = f->awaited.since == 0 ? 0 : now - f->awaited.since;
	raft_time last = now - f->stored.at < f->stored.delay ? f->stored.delay : 0;
	return max(silence(r, i, now), max(waiting, last));
}

static uint64_t missing_bytes(struct raft *r, const struct raft_progress *p)
{
	/* Until the node has acknowledged an entry, the probe's position is the best estimate. */
	raft_index stored = p->match_index == 0 && p->state == PROGRESS__PROBE ? p->next_index - 1 : p->match_index;
	uint64_t bytes = 0;
	if (p->state == PROGRESS__SNAPSHOT || stored < r->log->offset) {
		bool is_sent = p->state == PROGRESS__SNAPSHOT && p->follower.snapshot.bytes > 0;
		bytes = is_sent ? p->follower.snapshot.bytes : r->storage->data.bytes;
		stored = is_sent ? max(p->snapshot_index, r->log->offset) : logSnapshotIndex(r->log);
	} else if (stored < logLastIndex(r->log)) {
		bytes = logGet(r->log, ++stored)->buf.len;
	}
	bytes -= bytes * p->follower.received_share / (MICROCLUSTER_WHOLE_SHARE + 1);
	while (stored < logLastIndex(r->log)) {
		bytes += logGet(r->log, ++stored)->buf.len;
	}
	return bytes;
}

/* Handles the word after the body of a DESCRIBE request, which other builds ignore. */
void microcluster_append_replication(struct raft *r, struct cursor *rest, struct buffer *response)
{
	uint64_t marker;
	if (uint64__decode(rest, &marker) != 0 || marker != MICROCLUSTER_LOCAL_MARKER) {
		return;
	}
	microcluster_time_followers(r);
	for (unsigned i = 0; r->state == RAFT_LEADER && i < r->configuration.n; i++) {
		const struct raft_progress *p = &r->leader_state.progress[i];
		char *cursor = is_replicated(r, i) ? buffer__advance(response, 4 * sizeof(uint64_t)) : NULL;
		if (cursor == NULL) {
			continue;
		}
		uint64_t words[] = {
			r->configuration.servers[i].id,
			lag(r, i, r->io->time(r->io)),
			missing_bytes(r, p),
			(p->state == PROGRESS__SNAPSHOT ? IS_LOADING_SNAPSHOT : 0) |
			    (p->follower.stored.at != 0 ? HAS_STORED : 0) | BEGINS_TERMS,
		};
		for (unsigned j = 0; j < 4; j++) {
			uint64__encode(&words[j], &cursor);
		}
	}
}
