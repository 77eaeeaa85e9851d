/* Interrupts a statement whose result can no longer be delivered. */
#include <poll.h>

#include "../src/conn.h"
#include "../src/leader.h"
#include "../src/utils.h"

void microcluster_attach_client(struct conn *c)
{
	c->gateway.conn = c;
	c->gateway.client_fd = -1;
	uv_fileno((uv_handle_t *)c->transport.stream, &c->gateway.client_fd);
}

/* libdqlite does not read a connection during a request, so it does not notice this by itself. Runs on any thread. */
bool microcluster_has_disconnected(struct leader *leader)
{
	struct gateway *g = leader->data;
	if (g == NULL || g->conn == NULL) {
		return false;
	}
	struct pollfd client = { .fd = g->client_fd, .events = POLLRDHUP };
	return __atomic_load_n(&g->conn->closed, __ATOMIC_RELAXED) || poll(&client, 1, 0) > 0;
}

/* Runs on the statement's thread. The connection outlives its statement. */
int microcluster_interrupt_if_abandoned(void *argument)
{
	struct leader *leader = argument;
	microcluster_take_turn();
	bool is_deposed = __atomic_load_n(&leader->close_cb, __ATOMIC_RELAXED) != NULL;
	if (is_deposed || microcluster_has_disconnected(leader)) {
		sqlite3_interrupt(leader->conn);
	}
	/* A nonzero result could fail a statement after it has committed. An interrupt cannot. */
	return 0;
}

/* Interrupts the next statement when its client disconnects, or the node stops or loses leadership. */
void microcluster_watch_statement(struct leader *leader)
{
	sqlite3_progress_handler(leader->conn, MICROCLUSTER_WATCH_INTERVAL, microcluster_interrupt_if_abandoned, leader);
}
