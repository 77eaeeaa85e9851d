/*
 * Holds a membership request until a new leader has committed an entry of its term, which Raft requires for a change.
 * A client that has just transferred leadership does not expect a rejection. Included by gateway.c.
 *
 * A timer resumes the request. The callback of a barrier cannot, because its callers keep pointers into the
 * configuration.
 */
#include "../src/raft/membership.h"

enum { POSTPONED_POLL_MS = 2 };

static int handle_change(struct gateway *g, struct handle *req)
{
	switch (req->type) {
		case DQLITE_REQUEST_ADD:
			return handle_add(g, req);
		case DQLITE_REQUEST_REMOVE:
			return handle_remove(g, req);
		default:
			return handle_promote_or_assign(g, req);
	}
}

static void resume_change(struct raft_timer *timer)
{
	struct gateway *g = timer->data;
	struct handle *req = g->req;
	bool is_overdue = g->raft->io->time(g->raft->io) - g->postponed.since >= g->raft->election_timeout;
	if (g->close_cb == NULL && !is_overdue && membershipAwaitsFirstCommit(g->raft)) {
		return;
	}
	raft_timer_stop(g->raft, timer);
	g->req = NULL;
	if (g->close_cb != NULL) {
		gateway_finalize(g);
		return;
	}
	int rv = handle_change(g, req);
	if (rv != 0) {
		failure(req, rv, "cannot handle the request");
	}
}

/* Returns whether the request is handled later. */
static bool microcluster_postpone_change(struct gateway *g, struct handle *req)
{
	if (!IN(req->type, DQLITE_REQUEST_ADD, DQLITE_REQUEST_PROMOTE_OR_ASSIGN, DQLITE_REQUEST_REMOVE) ||
	    !membershipAwaitsFirstCommit(g->raft)) {
		return false;
	}
	g->postponed.since = g->raft->io->time(g->raft->io);
	g->postponed.timer.data = g;
	if (raft_timer_start(g->raft, &g->postponed.timer, POSTPONED_POLL_MS, POSTPONED_POLL_MS, resume_change) != 0) {
		return false;
	}
	g->req = req;
	return true;
}
