/*
 * Sends a follower each entry and snapshot once, however slow its link is (docs/internals/replication.md).
 *
 * PROBE:    The leader sends requests without entries until the follower accepts one.
 * PIPELINE: It sends entries while the window has room, and otherwise only heartbeats.
 * SNAPSHOT: It waits while the transfer makes progress, and then probes.
 *
 * Other builds assume that every request reaches the end of the leader's log. They acknowledge and commit whatever they
 * have stored, including a former leader's entries after the request's last one. Invariant: a request that ends earlier
 * goes only to a follower that has no such entries, or whose responses are exact.
 */
#include "../src/raft/configuration.h"
#include "../src/raft/convert.h"
#include "../src/raft/log.h"
#include "../src/raft/progress.h"
#include "../src/raft/replication.h"
#include "../src/utils.h"

/* The window takes 2 s at 4 Mbit/s, so a vote that queues behind it arrives within the default election timeout. */
#define WINDOW_BYTES (1 << 20)
#define REQUEST_BYTES (WINDOW_BYTES / 4)
/* Bounds the number of entries in the window. */
#define MIN_ENTRY_BYTES 1024

/* Most of upstream's tests expect its exact sequence of messages. Our build of its fuzzy tests overrides this. */
__attribute__((weak)) bool microcluster_has_flow_control(const struct raft *r)
{
	return r->storage != NULL;
}

static bool accepts_partial_log(const struct raft_progress *p)
{
	return p->follower.has_current_term || (p->features & MICROCLUSTER_EXACT) != 0;
}

static bool is_silent(struct raft *r, const struct raft_progress *p)
{
	return p->follower.responded_at == 0 || r->io->time(r->io) - p->follower.responded_at >= r->election_timeout;
}

/* An entry cannot be split. A large one counts as one request, so that the link stays busy while it is stored. */
static size_t counted_bytes(struct raft *r, raft_index index)
{
	size_t bytes = logGet(r->log, index)->buf.len;
	return bytes < MIN_ENTRY_BYTES ? MIN_ENTRY_BYTES : bytes > REQUEST_BYTES ? REQUEST_BYTES : bytes;
}

/* Only for assertions, because it can read the whole log. */
static inline size_t bytes_in_flight(struct raft *r, const struct raft_progress *p)
{
	size_t bytes = 0;
	for (raft_index index = p->next_index - 1; index > p->match_index && index > r->log->offset; index--) {
		bytes += counted_bytes(r, index);
	}
	return bytes;
}

/* Whether the unacknowledged entries leave room for another request. */
bool microcluster_has_room(struct raft *r, unsigned i)
{
	const struct raft_progress *p = &r->leader_state.progress[i];
	size_t bytes = 0;
	for (raft_index index = max(p->match_index, r->log->offset) + 1; index < p->next_index; index++) {
		bytes += counted_bytes(r, index);
		if (bytes >= WINDOW_BYTES) {
			return !accepts_partial_log(p);
		}
	}
	return true;
}

/* Asserts the rules for a request that ends with the entry `end`. */
static void check_request(struct raft *r, const struct raft_progress *p, const struct raft_append_entries *args, raft_index end)
{
	bool has_entries = end > args->prev_log_index;
	microcluster_assert(args->prev_log_index <= end && end <= logLastIndex(r->log));
	microcluster_assert(end == logLastIndex(r->log) || p->follower.has_current_term || (p->features & MICROCLUSTER_EXACT));
	microcluster_assert(args->leader_commit <= end || p->follower.has_current_term);
	/* The log has no term for an entry that it has dropped. */
	microcluster_assert(!p->follower.has_current_term || (p->match_index > 0 && p->match_index <= r->log->offset) ||
			    logTermOf(r->log, p->match_index) == r->current_term);
	if (has_entries && accepts_partial_log(p)) {
		microcluster_assert(p->state == PROGRESS__PIPELINE);
		microcluster_assert(end - args->prev_log_index <= REQUEST_BYTES / MIN_ENTRY_BYTES);
		microcluster_assert(bytes_in_flight(r, p) < WINDOW_BYTES);
	}
}

/* Returns how many entries the request may have. It may change the request's position and commit index. */
unsigned microcluster_limit_request(struct raft *r, unsigned i, struct raft_append_entries *args)
{
	const struct raft_progress *p = &r->leader_state.progress[i];
	raft_index last_index = logLastIndex(r->log);
	if (!accepts_partial_log(p)) {
		if (microcluster_has_flow_control(r) && p->state == PROGRESS__PROBE && is_silent(r, p)) {
			args->prev_log_index = last_index;
			args->prev_log_term = logLastTerm(r->log);
		}
		check_request(r, p, args, last_index);
		return UINT_MAX;
	}
	raft_index end = args->prev_log_index;
	if (p->state == PROGRESS__PIPELINE && microcluster_has_room(r, i)) {
		for (size_t bytes = 0; end < last_index && bytes < REQUEST_BYTES;) {
			bytes += counted_bytes(r, ++end);
		}
	}
	/* 0 instead of `end`, because a restarted node learns from this index how far it is behind. */
	if (end < args->leader_commit && !p->follower.has_current_term) {
		args->leader_commit = 0;
	}
	check_request(r, p, args, end);
	return (unsigned)(end - args->prev_log_index);
}

/* Called when messages may have been lost. Assumes that all have arrived, because a rejection corrects that. */
void microcluster_probe_again(struct raft *r, unsigned i)
{
	struct raft_progress *p = &r->leader_state.progress[i];
	p->next_index = max(p->next_index, p->snapshot_index + 1);
	progressAbortSnapshot(r, i);
	microcluster_assert(p->state == PROGRESS__PROBE && p->match_index < p->next_index);
}

static void send_now(struct raft *r, unsigned i)
{
	r->leader_state.progress[i].last_send = 0;
	replicationProgress(r, i);
}

static void handle_rejection(struct raft *r, unsigned i, raft_index rejected, raft_index stored, bool was_silent)
{
	struct raft_progress *p = &r->leader_state.progress[i];
	if (p->state == PROGRESS__SNAPSHOT) {
		bool was_sent = p->follower.snapshot.bytes > 0 && !p->follower.snapshot.is_sending;
		if (was_sent && rejected == p->snapshot_index) {
			microcluster_probe_again(r, i);
		}
		return;
	}
	bool is_probing = p->state == PROGRESS__PROBE;
	bool is_current = is_probing ? rejected == p->next_index - 1 : rejected > p->match_index;
	if (is_current) {
		p->state = PROGRESS__PROBE;
		p->next_index = min(p->next_index, min(rejected, stored + 1));
	}
	if (p->next_index <= p->match_index) {
		/* The follower has lost entries, so nothing is known about its log. */
		p->match_index = 0;
		p->follower.has_current_term = false;
	}
	microcluster_assert(p->match_index < p->next_index);
	/* The first probe waits for the heartbeat, or a follower that cannot store entries would get them in a loop. */
	if (is_probing && (is_current || was_silent)) {
		send_now(r, i);
	}
}

/* Returns false if libdqlite must still process the response, because it acknowledges new entries. */
bool microcluster_handle_response(struct raft *r, unsigned i, const struct raft_append_entries_result *result)
{
	struct raft_progress *p = &r->leader_state.progress[i];
	microcluster_assert(r->state == RAFT_LEADER && i < r->configuration.n);
	bool may_have_partial_log = accepts_partial_log(p);
	progressSetFeatures(r, i, result->features);
	if (may_have_partial_log && !accepts_partial_log(p)) {
		/* It has restarted with another build. Only a new term tells its responses from those to earlier requests. */
		convertToFollower(r);
		return true;
	}

	bool was_silent = is_silent(r, p);
	bool is_exact = (result->features & MICROCLUSTER_EXACT) != 0;
	unsigned share = is_exact ? (result->features >> MICROCLUSTER_SHARE_SHIFT) & MICROCLUSTER_WHOLE_SHARE : 0;
	raft_index stored = min(result->last_log_index, logLastIndex(r->log));
	bool has_new_entries = result->rejected == 0 && stored > p->match_index;
	p->follower.responded_at = r->io->time(r->io);
	if (has_new_entries || share > p->follower.received_share) {
		p->follower.progressed_at = p->follower.responded_at;
	}
	p->follower.received_share = share;

	if (has_new_entries) {
		p->follower.has_current_term |= logTermOf(r->log, stored) == r->current_term;
		return false;
	}
	/* Otherwise the follower is still receiving or installing what it lacks. */
	if (share == 0) {
		if (result->rejected > 0) {
			handle_rejection(r, i, result->rejected, stored, was_silent);
		} else if (p->state == PROGRESS__PROBE && stored == p->next_index - 1) {
			progressToPipeline(r, i);
			replicationProgress(r, i);
		}
	}
	return true;
}

/* Called before and after the snapshot is written to the follower's connection. */
void microcluster_track_snapshot(struct raft *r, uint64_t follower, uint64_t bytes, bool is_sending)
{
	unsigned i = configurationIndexOf(&r->configuration, follower);
	if (microcluster_has_flow_control(r) && r->state == RAFT_LEADER && i < r->configuration.n) {
		struct microcluster_follower *f = &r->leader_state.progress[i].follower;
		f->snapshot.bytes = bytes;
		f->snapshot.is_sending = is_sending;
		progressUpdateSnapshotLastSend(r, i);
	}
}

/* A write that is still pending ends with its connection. A second snapshot could only queue behind it. */
bool microcluster_has_snapshot_stalled(struct raft *r, unsigned i)
{
	const struct raft_progress *p = &r->leader_state.progress[i];
	microcluster_assert(p->state == PROGRESS__SNAPSHOT);
	raft_time since = max(p->snapshot_last_send, p->follower.progressed_at);
	return !p->follower.snapshot.is_sending && r->io->time(r->io) - since >= r->install_snapshot_timeout;
}

/* Like logTermOf(), but a request can also begin with the oldest entry. That is where the previous snapshot ends. */
uint64_t microcluster_previous_term(struct raft *r, uint64_t index)
{
	bool is_before_log = r->storage != NULL && index == r->log->offset && index == r->storage->before_log.index;
	return is_before_log ? r->storage->before_log.term : logTermOf(r->log, index);
}

/* The entry after which a follower needs the log, or UINT64_MAX if it is out of contact, or needs a snapshot anyway. */
uint64_t microcluster_catches_up_from(struct raft *r, unsigned i)
{
	const struct raft_progress *p = &r->leader_state.progress[i];
	raft_index previous = p->state == PROGRESS__SNAPSHOT ? p->snapshot_index : p->next_index - 1;
	bool is_in_contact = !is_silent(r, p) || p->follower.snapshot.is_sending;
	return is_in_contact && previous >= r->log->offset ? previous : UINT64_MAX;
}

/*
 * Returns how many entries up to a new snapshot stay in memory, at least `trailing`. A follower that is catching up keeps
 * the entries that it needs next, unless they are larger than that snapshot.
 */
unsigned microcluster_retained_entries(struct raft *r, unsigned trailing)
{
	raft_index end = r->snapshot.pending.index;
	for (unsigned i = 0; r->storage != NULL && r->state == RAFT_LEADER && i < r->configuration.n; i++) {
		raft_index previous = microcluster_catches_up_from(r, i);
		if (previous >= end || previous + trailing >= end) {
			continue;
		}
		uint64_t bytes = 0;
		for (raft_index index = previous + 1; index <= end; index++) {
			bytes += logGet(r->log, index)->buf.len;
		}
		if (bytes <= microcluster_database_bytes(r->storage->vfs)) {
			microcluster_assert(previous >= r->log->offset && end - previous > trailing);
			trailing = (unsigned)(end - previous);
		}
	}
	if (r->storage != NULL && end > trailing && end - trailing >= r->log->offset) {
		r->storage->before_log.term = microcluster_previous_term(r, end - trailing);
		r->storage->before_log.index = end - trailing;
	}
	return trailing;
}
