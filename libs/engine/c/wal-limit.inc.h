/*
 * Limits the WAL of a leader (docs/internals/overload.md). Included by leader.c. All functions run on the loop thread.
 *
 * The WAL is in memory, and a checkpoint can empty it only while no transaction is open. If transactions always overlap,
 * the leader has to create that moment: it holds back new ones until the open ones have ended. That is futile while a long
 * read is open, so such a read holds nothing back. It is ended when it retains too much.
 *
 * A request that is held back stays in the state EXEC_WAITING_QUEUE, and is checked again periodically.
 */
#include <sys/socket.h>

#include "../src/conn.h"

#define PAGES_PER_MIB 256

/* A smaller WAL is not worth a pause. */
#define MIN_HELD_PAGES (32 * PAGES_PER_MIB)
/* How much more than the database a long read may retain. The client has the same default. */
#define MAX_RETAINED_PAGES (256 * PAGES_PER_MIB)
/* If the WAL grows by this much more before the long reads have ended, new transactions wait for that. */
#define MARGIN_PAGES (64 * PAGES_PER_MIB)

/* A read of up to this duration is never ended. */
#define LONG_READ_MS 2000
/* How long a client gets to end its own read, which gives the caller a precise error. */
#define GRACE_MS 1500
#define RECHECK_MS 10

static uint64_t max_of(uint64_t a, uint64_t b)
{
	return a > b ? a : b;
}

/* The age from which a transaction is too long to wait for. The larger the WAL, the longer a pause is worthwhile. */
static uint64_t long_after_ms(uint64_t wal)
{
	return wal >= MAX_RETAINED_PAGES ? LONG_READ_MS : LONG_READ_MS * wal / MAX_RETAINED_PAGES;
}

/* Disconnects a long read that has retained too much for too long. Returns whether to wait for the end of `leader`. */
static bool enforce_limit(struct leader *leader, struct microcluster_wal_usage usage, uint64_t now)
{
	struct microcluster_transaction *transaction = &leader->transaction;
	const struct gateway *g = leader->data;
	uint64_t limit = usage.database + max_of(MAX_RETAINED_PAGES, transaction->allowed_pages);
	uint64_t room = microcluster_wal_room(leader->raft) / (1 << 20) * PAGES_PER_MIB;
	if (room < limit + MARGIN_PAGES) {
		limit = max_of(room, 2 * MARGIN_PAGES) - MARGIN_PAGES;
	}
	if (transaction->writes || usage.wal <= max_of(limit, transaction->wal_pages) || g == NULL || g->conn == NULL) {
		return false;
	}
	if (transaction->overdue_at == 0) {
		transaction->overdue_at = now;
	}
	uint64_t overdue_ms = now - transaction->overdue_at;
	if (overdue_ms >= GRACE_MS && !g->conn->closed) {
		shutdown(g->client_fd, SHUT_RDWR);
	}
	/* A statement can be inside a function that SQLite cannot interrupt. */
	return usage.wal > limit + MARGIN_PAGES && overdue_ms < 2 * GRACE_MS;
}

/* Whether a new transaction of `leader` has to wait for a checkpoint. */
static bool must_wait(struct leader *leader, bool is_single_read, struct microcluster_wal_usage usage, uint64_t now)
{
	if (queue_empty(&leader->db->transactions)) {
		microcluster_try_checkpoint(leader->conn);
		return false;
	}
	/* Raft prevents checkpoints while it takes a snapshot. */
	bool is_worthwhile = leader->raft->snapshot.pending.term == 0;
	bool has_explicit = false;
	queue *item;
	QUEUE_FOREACH(item, &leader->db->transactions) {
		struct leader *other = QUEUE_DATA(item, struct leader, transaction.queue);
		has_explicit |= other->transaction.is_explicit;
		if (now - other->transaction.began_at >= long_after_ms(usage.wal)) {
			is_worthwhile &= enforce_limit(other, usage, now);
		}
	}
	/* Hold single reads back last, because the client of an explicit transaction may be waiting for one. */
	return is_worthwhile && !(is_single_read && (has_explicit || has_priority(leader)));
}

static void recheck_request(struct raft_timer *timer)
{
	exec_tick(CONTAINER_OF(timer, struct exec, timer));
}

/* Called before each statement runs. Returns whether it has to wait. Otherwise its status says whether it may run. */
static bool microcluster_hold_back(struct exec *req)
{
	struct leader *leader = req->leader;
	struct microcluster_transaction *transaction = &leader->transaction;
	const struct gateway *g = leader->data;
	bool writes = !sqlite3_stmt_readonly(req->stmt);
	if (transaction->is_open) {
		transaction->writes |= writes;
		return false;
	}
	/* Neither a deferred BEGIN nor a local read locks the WAL. */
	if ((!writes && is_begin(req)) || (g != NULL && g->is_local)) {
		return false;
	}

	bool is_explicit = !sqlite3_get_autocommit(leader->conn) || is_begin(req);
	uint64_t now = leader->raft->io->time(leader->raft->io);
	struct microcluster_wal_usage usage = microcluster_wal_usage(leader->conn);
	if (usage.wal < MIN_HELD_PAGES || !must_wait(leader, !writes && !is_explicit, usage, now)) {
		*transaction = (struct microcluster_transaction){
			.is_open = true,
			.writes = writes,
			.is_explicit = is_explicit,
			.allowed_pages = usage.allowed,
			.wal_pages = usage.wal,
			.began_at = now,
		};
		queue_insert_tail(&leader->db->transactions, &transaction->queue);
		return false;
	}
	if (writes && !may_wait(req)) {
		req->status = RAFT_BUSY;
		return false;
	}
	req->has_waited = true;
	req->status = raft_timer_start(leader->raft, &req->timer, RECHECK_MS, 0, recheck_request);
	return req->status == RAFT_OK;
}

/* Called after each statement, and when the connection closes. */
static void microcluster_update_transaction(struct leader *leader, bool is_closing)
{
	struct microcluster_transaction *transaction = &leader->transaction;
	if (transaction->is_open && (is_closing || sqlite3_txn_state(leader->conn, "main") == SQLITE_TXN_NONE)) {
		transaction->is_open = false;
		queue_remove(&transaction->queue);
	}
}
