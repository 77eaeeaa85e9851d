/* Lets writers with priority overtake the others in the write queue. Included by leader.c. */

static bool has_priority(const struct leader *leader)
{
	const struct gateway *g = leader->data;
	return g != NULL && g->has_priority;
}

/*
 * Moves the first such writer to the head, unless one has had the last turn. Any other writer therefore waits for at most
 * twice as many turns as it would without them.
 */
static void microcluster_choose_writer(struct db *db)
{
	queue *item;
	if (db->active_leader != NULL || db->was_priority_turn) {
		return;
	}
	QUEUE_FOREACH(item, &db->pending_queue) {
		if (has_priority(QUEUE_DATA(item, struct exec, queue)->leader)) {
			queue_remove(item);
			queue_insert_head(&db->pending_queue, item);
			return;
		}
	}
}
