/* Tells the checks which connection has the write lock, and what its nodes have. Runs on the loop thread. */
#include "../src/leader.h"

/* Called just before a statement runs. */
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
		w->unmeasured_bytes = w->least_resident = 0;
	}
	w->storage = leader->raft->storage;
	w->resources = microcluster_measure_resources(leader->raft);
	if (microcluster_is_vacuum(req->stmt)) {
		/* A compaction has checked the free memory of every member, and it is how a database shrinks to the limit. */
		w->resources.unused_memory = MICROCLUSTER_UNLIMITED;
	}
	w->kind = req->kind > w->kind ? req->kind : w->kind;
	microcluster_set_writer(leader->conn, w);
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
	return leader->writer.rejection.code != 0 &&
	       (code == SQLITE_NOMEM || code == SQLITE_IOERR_NOMEM || code == MICROCLUSTER_IOERR_REJECTED);
}
