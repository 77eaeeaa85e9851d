/* Raft applies an entry as soon as it is committed, so an entry that waits at a tick has failed to apply. */
#include "../src/server.h"

void microcluster_update_waiting_index(struct raft *r)
{
	bool is_waiting = r->state == RAFT_LEADER && r->last_applied < r->commit_index;
	__atomic_store_n(&r->waiting_index, is_waiting ? r->last_applied + 1 : 0, __ATOMIC_RELAXED);
}

/* The first committed entry that this node has not applied, if it is the leader; otherwise 0. Runs on any thread. */
MICROCLUSTER_EXPORT uint64_t microcluster_waiting_index(dqlite_node *node)
{
	return __atomic_load_n(&node->raft.waiting_index, __ATOMIC_RELAXED);
}
