/*
 * The rules of the queue in which writers wait for the write lock (docs/internals/shared-commits.md). Included by
 * leader.c, which has the queue itself. All functions run on the loop thread.
 */

/*
 * How long a client without our extensions waits, unless the node has a busy timeout, and how often the queue checks
 * that the others are connected.
 */
#define QUEUE_CHECK_MS 1000

static bool has_sql(const struct exec *req, const char *sql)
{
	return req->stmt != NULL && strcmp(sqlite3_sql(req->stmt), sql) == 0;
}

static bool is_begin(const struct exec *req)
{
	return sqlite3_strnicmp(sqlite3_sql(req->stmt), "BEGIN", 5) == 0;
}

static bool begins_shared(const struct exec *req)
{
	sqlite3 *conn = req->leader->conn;
	return (has_sql(req, "BEGIN IMMEDIATE TRANSACTION shared") ||
		has_sql(req, "BEGIN IMMEDIATE TRANSACTION brief")) &&
	       sqlite3_get_autocommit(conn) && sqlite3_txn_state(conn, NULL) == SQLITE_TXN_NONE &&
	       microcluster_uses_extensions(conn);
}

/* Raft fails its requests before it changes its state, and must not get a new one meanwhile. */
static bool is_leading(struct leader *leader)
{
	struct raft *raft = leader->raft;
	return raft_state(raft) == RAFT_LEADER && raft->leader_state.progress != NULL && !leader_closing(leader);
}

/* Whether `req` may have the write lock, if no other request is ahead of it. */
static bool microcluster_may_write(struct exec *req)
{
	struct leader *leader = req->leader;
	if (leader->db->active_leader != NULL) {
		return leader->db->active_leader == leader;
	}
	if (queue_empty(&leader->db->in_flight) && queue_empty(&leader->db->staged)) {
		return true;
	}
	return begins_shared(req) && microcluster_may_stage_more(leader->conn);
}

static void check_waiter(struct raft_timer *timer)
{
	struct exec *req = CONTAINER_OF(timer, struct exec, timer);
	if (!microcluster_uses_extensions(req->leader->conn) || microcluster_has_disconnected(req->leader)) {
		exec_timer_cb(timer);
	}
}

/* Our client does not let a write wait that commits by itself, because a timeout would leave its outcome unknown. */
static bool may_wait(const struct exec *req)
{
	sqlite3 *conn = req->leader->conn;
	return !microcluster_uses_extensions(conn) || !sqlite3_get_autocommit(conn) || is_begin(req);
}

/* Returns RAFT_OK if `req` may wait in the queue. */
static int microcluster_start_waiting(struct exec *req)
{
	if (!may_wait(req)) {
		return RAFT_BUSY;
	}
	req->has_waited = true;
	unsigned busy_timeout = req->leader->db->config->busy_timeout;
	unsigned first_check = busy_timeout > 0 ? busy_timeout : QUEUE_CHECK_MS;
	return raft_timer_start(req->leader->raft, &req->timer, first_check, QUEUE_CHECK_MS, check_waiter);
}

/* Returns the status with which a request leaves the queue. */
static int microcluster_stop_waiting(struct exec *req)
{
	if (req->status != RAFT_OK || !req->has_waited) {
		return req->status;
	}
	if (!is_leading(req->leader)) {
		return RAFT_NOTLEADER;
	}
	return microcluster_has_disconnected(req->leader) ? RAFT_BUSY : RAFT_OK;
}

static uint64_t client_of(const struct leader *leader)
{
	return ((const struct gateway *)leader->data)->client_id;
}

/* Moves the next shared transaction of the client that has just had the lock to the head of the queue. */
static void extend_turn(struct leader *previous)
{
	queue *waiters = &previous->db->pending_queue;
	queue *item;
	QUEUE_FOREACH(item, waiters) {
		struct exec *req = QUEUE_DATA(item, struct exec, queue);
		if (client_of(previous) != 0 && client_of(req->leader) == client_of(previous) && begins_shared(req)) {
			queue_remove(item);
			queue_insert_head(waiters, item);
			return;
		}
	}
}

static void start_next_writer(struct db *db)
{
	struct exec *next = exec_dequeue(db);
	if (next != NULL) {
		db->active_leader = next->leader;
		exec_tick(next);
	}
}
