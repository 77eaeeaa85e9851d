/*
 * Keeps a follower and its leader in contact while a snapshot or a large entry arrives, because heartbeats queue behind
 * it (docs/internals/replication.md). Runs on the loop thread.
 */
#include "../src/raft/convert.h"
#include "../src/raft/recv.h"
#include "../src/raft/replication.h"

/* The rest of a message never arrives if its connection is lost. */
static bool is_receiving(struct raft *r)
{
	return r->incoming.share > 0 && r->io->time(r->io) - r->incoming.received_at < r->election_timeout;
}

uint64_t microcluster_response_flags(struct raft *r)
{
	if (!microcluster_has_flow_control(r)) {
		return 0;
	}
	uint64_t share = is_receiving(r) ? r->incoming.share : 0;
	if (replicationInstallSnapshotBusy(r)) {
		share = MICROCLUSTER_WHOLE_SHARE;
	}
	return MICROCLUSTER_EXACT | share << MICROCLUSTER_SHARE_SHIFT;
}

static void free_request(struct raft_io_send *request, int status)
{
	(void)status;
	raft_free(request);
}

/* The response acknowledges no entry, so any build of the leader takes it only as contact. */
static void report_share(struct raft *r, const struct raft_message *from_leader)
{
	struct raft_message message = {
		.type = RAFT_IO_APPEND_ENTRIES_RESULT,
		.server_id = from_leader->server_id,
		.server_address = from_leader->server_address,
		.append_entries_result = {
			.version = RAFT_APPEND_ENTRIES_RESULT_VERSION,
			.term = r->current_term,
			.features = microcluster_response_flags(r) | microcluster_capacity_flags(r),
		},
	};
	struct raft_io_send *request = raft_malloc(sizeof *request);
	if (request != NULL && r->io->send(r->io, request, &message, free_request) != 0) {
		raft_free(request);
	}
}

/*
 * Called for each part of a payload of `bytes`. Returns false if the connection must be closed: a former leader's
 * snapshot would be rejected, and would take half of the link until then.
 */
bool microcluster_receive_part(struct raft *r, const struct raft_message *message, size_t missing, size_t bytes)
{
	bool is_snapshot = message->type == RAFT_IO_INSTALL_SNAPSHOT;
	raft_term term = is_snapshot ? message->install_snapshot.term : message->append_entries.term;
	if (term != r->current_term || (r->state != RAFT_FOLLOWER && r->state != RAFT_CANDIDATE)) {
		return !is_snapshot || term >= r->current_term;
	}
	if (missing == 0) {
		r->incoming.share = 0;
		return true;
	}
	raft_time now = r->io->time(r->io);
	if (r->incoming.share == 0) {
		r->incoming.reported_at = now;
	}
	r->incoming.share = 1 + (unsigned)((uint64_t)(bytes - missing) * (MICROCLUSTER_WHOLE_SHARE - 1) / bytes);
	r->incoming.received_at = now;
	if (now - r->incoming.reported_at < r->heartbeat_timeout) {
		return true;
	}
	/* Only the leader of this term sends such a message, so it counts as a heartbeat. */
	if (r->state == RAFT_CANDIDATE) {
		convertToFollower(r);
	}
	microcluster_exit_on_error("handle a Raft message", recvUpdateLeader(r, message->server_id, message->server_address));
	r->election_timer_start = r->incoming.reported_at = now;
	report_share(r, message);
	return true;
}
