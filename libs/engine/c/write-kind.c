/* Finds a statement's kind from the first write that SQLite authorizes, which precedes those of its triggers. */
#include <stdlib.h>
#include <string.h>

#include "../src/leader.h"

#define USAGE_PRAGMA "PRAGMA microcluster_memory_usage"

/* Each name ends with a line feed. */
static char *reserved_tables, *reserved_updates;
/* Set while this thread prepares a client's statement. */
static _Thread_local enum microcluster_write_kind *found;

/* Names the tables that may grow in a full database, by any write or by updates. Call it while no node runs. */
MICROCLUSTER_EXPORT void microcluster_reserve_tables(const char *tables, const char *updates)
{
	free(reserved_tables);
	free(reserved_updates);
	reserved_tables = strdup(tables);
	reserved_updates = strdup(updates);
}

static bool is_listed(const char *table, const char *names)
{
	size_t length = strlen(table);
	for (const char *name = names, *end; name != NULL && (end = strchr(name, '\n')) != NULL; name = end + 1) {
		if ((size_t)(end - name) == length && sqlite3_strnicmp(name, table, (int)length) == 0) {
			return true;
		}
	}
	return false;
}

/* Takes the arguments of an authorizer. */
void microcluster_note_action(int action, const char *table, const char *database)
{
	bool writes = action == SQLITE_INSERT || action == SQLITE_UPDATE || action == SQLITE_DELETE;
	if (!writes || found == NULL || *found != MICROCLUSTER_NO_WRITE) {
		return;
	}
	bool is_internal = sqlite3_strnicmp(table, "sqlite_", 7) == 0 || sqlite3_stricmp(database, "main") != 0;
	bool is_reserved = is_listed(table, reserved_tables) || (action == SQLITE_UPDATE && is_listed(table, reserved_updates));
	if (action == SQLITE_DELETE || is_internal || is_reserved) {
		*found = MICROCLUSTER_RESERVED;
	} else {
		*found = action == SQLITE_INSERT ? MICROCLUSTER_INSERT : MICROCLUSTER_UPDATE;
	}
}

/* Prepares the request's next statement, and sets its kind. */
int microcluster_prepare(struct exec *req)
{
	/* A pragma gets its value when it is prepared. The measurement of the last tick may predate the node's limits. */
	if (sqlite3_strnicmp(req->sql, USAGE_PRAGMA, sizeof USAGE_PRAGMA - 1) == 0) {
		microcluster_measure_usage(req->leader->raft);
	}
	req->kind = MICROCLUSTER_NO_WRITE;
	found = &req->kind;
	int status = sqlite3_prepare_v2(req->leader->conn, req->sql, -1, &req->stmt, &req->tail);
	found = NULL;
	return status;
}
