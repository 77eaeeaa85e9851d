#include <sys/socket.h>

#include "../src/conn.h"
#include "../src/leader.h"

/*
 * Disconnects a client whose database cannot close until it has read a response. The pending write then fails, which
 * finishes the query and releases its read lock.
 */
void microcluster_disconnect_if_blocking(struct conn *c)
{
	struct leader *leader = c->gateway.leader;
	if (leader != NULL && leader->close_cb != NULL && uv_stream_get_write_queue_size(c->transport.stream) > 0) {
		shutdown(c->gateway.client_fd, SHUT_RDWR);
	}
}
