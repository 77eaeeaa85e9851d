/*
 * Watches the statements of the connection that has the write lock. Our client keeps changed pages in SQLite's cache
 * until the commit, so the WAL does not show how a transaction grows. Runs on the loop thread, except for the handlers.
 */
#include "../src/leader.h"

/* SQLite instructions between two checks of the memory: about one row, which can be large. */
#define CHECK_INTERVAL 10

static int interrupt_if_too_large(void *argument)
{
	struct leader *leader = argument;
	if (!microcluster_fits_heap(&leader->writer)) {
		sqlite3_interrupt(leader->conn);
	}
	bool is_due = ++leader->writer.checks % (MICROCLUSTER_WATCH_INTERVAL / CHECK_INTERVAL) == 0;
	return is_due ? microcluster_interrupt_if_abandoned(leader) : 0;
}

/* A short statement would end before it notices an interrupt. The first call precedes the statement's first write. */
static int fail_at_once(void *unused)
{
	(void)unused;
	return 1;
}

/* Called just before a statement runs. SQLite rolls back the whole transaction when it interrupts a write. */
void microcluster_begin_write(struct exec *req)
{
	struct leader *leader = req->leader;
	struct microcluster_writer *w = &leader->writer;
	w->rejection.code = 0;
	if (leader->db->active_leader != leader || leader->raft->storage == NULL || leader->close_cb != NULL) {
		return;
	}
	if (sqlite3_txn_state(leader->conn, "main") != SQLITE_TXN_WRITE) {
		w->kind = MICROCLUSTER_NO_WRITE;
		w->last_step = 0;
		w->initial_heap = w->measured_heap = (uint64_t)sqlite3_memory_used();
	}
	w->storage = leader->raft->storage;
	w->resources = microcluster_measure_resources(leader->raft);
	if (microcluster_is_vacuum(req->stmt)) {
		/* A compaction has checked the free memory of every member, and it is how a database shrinks to the limit. */
		w->resources.unused_memory = MICROCLUSTER_UNLIMITED;
	}
	w->kind = req->kind > w->kind ? req->kind : w->kind;
	microcluster_set_writer(leader->conn, w);
	if (sqlite3_stmt_readonly(req->stmt)) {
		return;
	}
	if (microcluster_fits_heap(w)) {
		sqlite3_progress_handler(leader->conn, CHECK_INTERVAL, interrupt_if_too_large, leader);
	} else {
		sqlite3_progress_handler(leader->conn, 1, fail_at_once, NULL);
	}
}

/* Called when a statement has run. */
void microcluster_end_write(struct leader *leader)
{
	if (leader->db->active_leader == leader) {
		microcluster_set_writer(leader->conn, NULL);
	}
}

/* Whether `writer.rejection` is why the connection's last statement has failed. */
bool microcluster_was_rejected(struct leader *leader)
{
	int code = sqlite3_extended_errcode(leader->conn);
	return leader->writer.rejection.code != 0 && (code == SQLITE_INTERRUPT || code == MICROCLUSTER_IOERR_REJECTED);
}
