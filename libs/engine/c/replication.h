/* The state behind flow control and the leader's report on its followers (docs/internals/replication.md). */

struct buffer;
struct cursor;
struct raft;
struct raft_append_entries;
struct raft_append_entries_result;
struct raft_message;

/*
 * In the feature flags of a response to AppendEntries. An exact response acknowledges only entries that match the
 * leader's. It also says which share of a large message has arrived: 0 if there is none, and all while it is installed.
 */
#define MICROCLUSTER_EXACT (1 << 15)
#define MICROCLUSTER_SHARE_SHIFT 16
#define MICROCLUSTER_WHOLE_SHARE 0xffff

/* Part of `struct raft_progress`, so it lasts for one term. All times are Raft's. */
struct microcluster_follower {
	/* Whether it has stored an entry of this term. Its whole log then matches the leader's. */
	bool has_current_term;
	uint64_t responded_at, progressed_at;
	unsigned received_share;
	/* The size is 0 while the leader reads the file. */
	struct {
		uint64_t bytes;
		bool is_sending;
	} snapshot;
	/* The leader times one entry after another. `since` is 0 while it awaits none. */
	struct {
		uint64_t index, since;
		bool was_interrupted;
	} awaited;
	struct {
		uint64_t at, delay;
	} stored;
};

/* Part of `struct raft`: the message from the leader whose payload is arriving. */
struct microcluster_incoming {
	unsigned share;
	uint64_t received_at, reported_at;
};

/* flow-control.c */
bool microcluster_has_flow_control(const struct raft *r);
bool microcluster_has_room(struct raft *r, unsigned i);
unsigned microcluster_limit_request(struct raft *r, unsigned i, struct raft_append_entries *args);
bool microcluster_handle_response(struct raft *r, unsigned i, const struct raft_append_entries_result *result);
void microcluster_probe_again(struct raft *r, unsigned i);
void microcluster_track_snapshot(struct raft *r, uint64_t follower, uint64_t bytes, bool is_sending);
bool microcluster_has_snapshot_stalled(struct raft *r, unsigned i);
uint64_t microcluster_previous_term(struct raft *r, uint64_t index);
uint64_t microcluster_catches_up_from(struct raft *r, unsigned i);
unsigned microcluster_retained_entries(struct raft *r, unsigned trailing);

/* partial-message.c */
uint64_t microcluster_response_flags(struct raft *r);
bool microcluster_receive_part(struct raft *r, const struct raft_message *message, size_t missing, size_t bytes);

/* replication-report.c */
void microcluster_time_followers(struct raft *r);
void microcluster_append_replication(struct raft *r, struct cursor *rest, struct buffer *response);
