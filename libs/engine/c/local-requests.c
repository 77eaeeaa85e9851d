/* The protocol of local reads (docs/internals/local-reads.md). All functions run on the loop thread. */
#include "../src/conn.h"
#include "../src/leader.h"
#include "../src/raft/configuration.h"
#include "../src/raft/log.h"
#include "../src/raft/replication.h"

/* In the last field of a response's header. */
enum { HAS_POSITION = 1, IS_LEADER = 2, HAS_IDENTITY = 4, HAS_COMMITTED = 8 };

/* With a `struct db` of its own, the connection cannot enter the write queue. libdqlite frees both as `leader`. */
struct local_connection {
	struct leader leader;
	struct db db;
};

/* Opens this node's copy of a database, whatever its Raft state. Returns false if there is none. */
bool microcluster_open_local(struct gateway *g, const char *name)
{
	if (g->leader != NULL || raft_last_applied(g->raft) == 0) {
		return false;
	}
	struct local_connection *local = raft_malloc(sizeof *local);
	sqlite3 *conn = local != NULL ? microcluster_open_local_file(g->config->vfs.name, name) : NULL;
	if (conn == NULL) {
		raft_free(local);
		return false;
	}
	*local = (struct local_connection){
		.leader = { .data = g, .db = &local->db, .conn = conn, .raft = g->raft },
		/* That index is applied, so no statement requests a barrier. */
		.db = { .config = g->config, .leaders = 1, .read_index = 1 },
	};
	queue_init(&local->leader.queue);
	queue_init(&local->db.pending_queue);
	queue_init(&local->db.in_flight);
	queue_init(&local->db.staged);
	g->leader = &local->leader;
	g->is_local = true;
	return true;
}

/* Some node has applied the entry (index, term). If our log has it, everything up to it is committed. */
static void learn_commit(struct raft *r, raft_index index, raft_term term)
{
	bool follows = r->state == RAFT_FOLLOWER || r->state == RAFT_CANDIDATE;
	if (follows && index > r->commit_index && index <= r->last_stored && term != 0 &&
	    logTermOf(r->log, index) == term) {
		r->commit_index = index;
		/* After a failure, the position stays behind, and Raft retries at the leader's next message. */
		replicationApply(r);
	}
}

/* Handles the words after the body of a LEADER request, which other builds ignore. */
void microcluster_request_position(struct gateway *g, struct cursor *rest)
{
	uint64_t marker, index, term, identity;
	if (uint64__decode(rest, &marker) == 0 && marker == MICROCLUSTER_LOCAL_MARKER &&
	    uint64__decode(rest, &index) == 0 && uint64__decode(rest, &term) == 0) {
		g->reports_position = true;
		g->reports_identity = uint64__decode(rest, &identity) == 0 && identity == 1;
		learn_commit(g->raft, index, term);
	}
}

/* Whether this node leads, and has applied all that was committed up to its term. A sole voter adds no entry for that. */
static bool is_current_leader(struct raft *r, raft_term applied_term)
{
	return r->state == RAFT_LEADER && r->last_applied == r->commit_index &&
	       (applied_term == r->current_term ||
		(configurationVoterCount(&r->configuration) == 1 && r->last_applied == raft_last_index(r)));
}

/* Appends the position to a response, if the client has requested it. Returns the flags for the header. */
uint16_t microcluster_append_position(struct conn *c)
{
	struct gateway *g = &c->gateway;
	struct raft *r = g->raft;
	bool has_committed = g->leader != NULL && g->leader->has_committed;
	if (has_committed) {
		g->leader->has_committed = false;
	}
	size_t words = g->reports_identity ? 5 : 3;
	char *cursor = g->reports_position ? buffer__advance(&c->write, words * sizeof(uint64_t)) : NULL;
	if (cursor == NULL) {
		return 0;
	}
	/* It is also 0 while a snapshot replaces the log. */
	raft_term applied_term = r->last_applied > 0 ? logTermOf(r->log, r->last_applied) : 0;
	uint64__encode(&r->current_term, &cursor);
	uint64__encode(&r->last_applied, &cursor);
	uint64__encode(&applied_term, &cursor);
	uint16_t flags = HAS_POSITION | (is_current_leader(r, applied_term) ? IS_LEADER : 0);
	if (!g->reports_identity) {
		return flags;
	}
	raft_index latest = r->configuration_uncommitted_index;
	uint64__encode(&r->id, &cursor);
	uint64__encode(latest != 0 ? &latest : &r->configuration_committed_index, &cursor);
	return flags | HAS_IDENTITY | (has_committed ? HAS_COMMITTED : 0);
}
