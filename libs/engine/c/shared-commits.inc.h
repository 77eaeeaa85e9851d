/*
 * Replicates several transactions with one Raft entry, and holds back their responses until then
 * (docs/internals/shared-commits.md). Included by leader.c after write-queue.inc.h. All functions run on the loop thread.
 *
 * A request whose response is held back is in state EXEC_DONE, and in one of two lists of its database: `in_flight`
 * waits for the entry that Raft is replicating, and `staged` for the next one. The first request of a list has always
 * committed, so its connection holds no lock.
 */

/*
 * How long staged transactions wait for the next ones, as long as another writer has the write lock. An entry costs
 * more CPU time than a short transaction, so a busy cluster would otherwise spend most of its time on small entries.
 *
 * It also limits a client's turn. Turns of equal time let the leader's own client, whose transactions are the shortest,
 * run more of them, and keep one process busy instead of waking up a different one for each transaction.
 */
#define COMMIT_DELAY_MS 10

/* What the response to BEGIN reports in the upper half of its row count. */
enum { BEGIN_SHARED = 1, BEGIN_PROVISIONAL = 2, BEGIN_WAITED = 4 };

static void on_replicated(struct raft_apply *apply, int status);

static struct exec *first_of(queue *list)
{
	return QUEUE_DATA(queue_head(list), struct exec, queue);
}

static void move_requests(queue *from, queue *to)
{
	while (!queue_empty(from)) {
		queue *item = queue_head(from);
		queue_remove(item);
		queue_insert_tail(to, item);
	}
}

static void send_responses(queue *list)
{
	while (!queue_empty(list)) {
		struct exec *req = first_of(list);
		queue_remove(&req->queue);
		queue_init(&req->queue);
		exec_tick(req);
	}
}

/*
 * Fails every transaction that could read the staged frames. Their databases are closed as after a lost election,
 * because SQLite may have cached a schema that will never exist.
 */
static void fail_staged(struct db *db, int status)
{
	queue failed;
	queue *item;
	queue_init(&failed);
	QUEUE_FOREACH(item, &db->in_flight) {
		struct exec *req = QUEUE_DATA(item, struct exec, queue);
		req->status = req->has_staged ? status : RAFT_NOTLEADER;
	}
	QUEUE_FOREACH(item, &db->staged) {
		QUEUE_DATA(item, struct exec, queue)->status = RAFT_NOTLEADER;
	}
	move_requests(&db->in_flight, &failed);
	move_requests(&db->staged, &failed);

	raft_timer_stop(first_of(&failed)->leader->raft, &db->commit_delay);
	microcluster_discard_staged(first_of(&failed)->leader->conn);
	QUEUE_FOREACH(item, &failed) {
		gateway__close_leader(QUEUE_DATA(item, struct exec, queue)->leader->data);
	}
	if (db->active_leader != NULL && db->active_leader->is_shared) {
		gateway__close_leader(db->active_leader->data);
	}
	send_responses(&failed);
}

static void replicate_if_due(struct db *db)
{
	bool is_delayed = db->commit_delay.handle != NULL && db->active_leader != NULL;
	if (is_delayed || !queue_empty(&db->in_flight) || queue_empty(&db->staged)) {
		return;
	}
	struct exec *first = first_of(&db->staged);
	if (!is_leading(first->leader)) {
		return fail_staged(db, RAFT_NOTLEADER);
	}
	raft_timer_stop(first->leader->raft, &db->commit_delay);
	move_requests(&db->staged, &db->in_flight);
	struct vfsTransaction merged = microcluster_collect_staged(first->leader->conn);
	int status = exec_apply(first, &merged, on_replicated);
	sqlite3_free(merged.pages);
	sqlite3_free(merged.page_numbers);
	if (status != RAFT_OK) {
		fail_staged(db, status);
	}
}

static void end_commit_delay(struct raft_timer *timer)
{
	struct db *db = CONTAINER_OF(timer, struct db, commit_delay);
	raft_timer_stop(first_of(&db->staged)->leader->raft, timer);
	replicate_if_due(db);
}

static void on_replicated(struct raft_apply *apply, int status)
{
	struct db *db = CONTAINER_OF(apply, struct exec, apply)->leader->db;
	if (status != RAFT_OK) {
		return fail_staged(db, status);
	}
	db->read_index = apply->index;
	queue replicated;
	queue_init(&replicated);
	move_requests(&db->in_flight, &replicated);
	queue *item;
	QUEUE_FOREACH(item, &replicated) {
		struct exec *req = QUEUE_DATA(item, struct exec, queue);
		/* The others have only waited for this entry, which may be older than their transactions. */
		req->leader->has_committed |= req->has_staged;
	}
	replicate_if_due(db);
	send_responses(&replicated);
}

/* Called for each entry of `db` that Raft applies. Returns false unless the entry has the frames that are in flight. */
bool microcluster_apply_shared(struct db *db)
{
	if (queue_empty(&db->in_flight)) {
		return false;
	}
	struct exec *first = first_of(&db->in_flight);
	PRE(first->apply.index == raft_last_applied(first->leader->raft) + 1);
	microcluster_publish_staged(first->leader->conn);
	return true;
}

/* Called just before a statement runs. */
static void microcluster_before_statement(struct exec *req)
{
	struct leader *leader = req->leader;
	bool reports_wait = req->has_waited && is_begin(req) && microcluster_uses_extensions(leader->conn);
	leader->begin_flags = reports_wait ? BEGIN_WAITED : 0;
	if (begins_shared(req)) {
		leader->is_shared = true;
		leader->begin_flags |= BEGIN_SHARED | (microcluster_has_staged(leader->conn) ? BEGIN_PROVISIONAL : 0);
		microcluster_begin_staging(leader->conn);
	}
}

/* Called when a statement is done. Returns whether its response is held back. It is then called again later. */
static bool microcluster_after_statement(struct exec *req)
{
	struct leader *leader = req->leader;
	struct db *db = leader->db;
	bool is_open = sqlite3_txn_state(leader->conn, NULL) == SQLITE_TXN_WRITE;
	bool is_closing = leader_closing(leader);
	if (is_closing && (is_open || leader->is_shared)) {
		/* The transaction cannot commit. If this is its BEGIN, the client can still retry it. */
		req->status = RAFT_NOTLEADER;
	}
	if (!leader->is_shared) {
		return false;
	}

	if (is_open) {
		/* Our client sends a plain BEGIN to check that the transaction is open. That error depends on no data. */
		if (req->status == RAFT_OK || has_sql(req, "BEGIN")) {
			return false;
		}
	} else {
		leader->is_shared = false;
		req->has_staged = microcluster_end_staging(leader->conn, !is_closing);
	}
	if (is_closing || !microcluster_has_staged(leader->conn)) {
		return false;
	}

	bool is_within_delay = db->commit_delay.handle != NULL;
	if (req->has_staged && queue_empty(&db->staged) && is_leading(leader)) {
		/* If the timer cannot start, there is no delay. */
		raft_timer_start(leader->raft, &db->commit_delay, COMMIT_DELAY_MS, 0, end_commit_delay);
	}
	bool needs_next_entry = req->has_staged || !queue_empty(&db->staged);
	queue_insert_tail(needs_next_entry ? &db->staged : &db->in_flight, &req->queue);
	if (is_open) {
		/* The writer itself is waiting now, so nothing more can be staged. */
		raft_timer_stop(leader->raft, &db->commit_delay);
	} else {
		db->active_leader = NULL;
		if (is_within_delay) {
			extend_turn(leader);
		}
		start_next_writer(db);
	}
	replicate_if_due(db);
	return true;
}
