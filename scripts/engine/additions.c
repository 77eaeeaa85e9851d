/* The functions that this build adds to libdqlite. */
#include <poll.h>

#include "../src/conn.h"
#include "../src/leader.h"
#include "../src/utils.h"

/* SQLite instructions between two checks: a few milliseconds. */
#define CHECK_INTERVAL 100000

/* Identifies this build. Increment it when a patch changes. */
__attribute__((visibility("default"))) int microcluster_engine_revision(void)
{
	return 6;
}

/* libdqlite does not read a connection during a request, so it does not notice this by itself. Runs on any thread. */
bool microcluster_has_disconnected(struct leader *leader)
{
	struct conn *conn = CONTAINER_OF(leader->data, struct conn, gateway);
	struct pollfd client = { .fd = -1, .events = POLLRDHUP };
	uv_fileno((uv_handle_t *)conn->transport.stream, &client.fd);
	return __atomic_load_n(&conn->closed, __ATOMIC_RELAXED) || poll(&client, 1, 0) > 0;
}

/* Runs on the statement's thread. The connection outlives its statement. */
static int interrupt_if_abandoned(void *argument)
{
	struct leader *leader = argument;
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
	sqlite3_progress_handler(leader->conn, CHECK_INTERVAL, interrupt_if_abandoned, leader);
}

/* `value` is NULL when the statement only reads the setting. */
int microcluster_is_harmless_pragma(const char *name, const char *value)
{
	return sqlite3_stricmp(name, "read_uncommitted") == 0 ||
	       (value == NULL && (sqlite3_stricmp(name, "busy_timeout") == 0 ||
				  sqlite3_stricmp(name, "locking_mode") == 0));
}
