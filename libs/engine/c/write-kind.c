/* Finds a statement's kind from the first write that SQLite authorizes, which precedes those of its triggers. */
#include <stdlib.h>
#include <string.h>

#include "../src/leader.h"

#define USAGE_PRAGMA "PRAGMA microcluster_memory_usage"

/* Each name ends with a line feed. */
static char *reserved_tables;
/* Set while this thread prepares a client's statement. */
static _Thread_local enum microcluster_write_kind *found;

/* Names the tables that may grow in a full database. Call it while no node of this process runs. */
MICROCLUSTER_EXPORT void microcluster_reserve_tables(const char *names)
{
	free(reserved_tables);
	reserved_tables = strdup(names);
}

static bool is_reserved(const char *table)
{
	size_t length = strlen(table);
	for (const char *name = reserved_tables, *end; name != NULL && (end = strchr(name, '\n')) != NULL; name = end + 1) {
		if ((size_t)(end - name) == length && sqlite3_strnicmp(name, table, (int)length) == 0) {
			return true;
		}
	}
	return sqlite3_strnicmp(table, "sqlite_", 7) == 0;
}

/* Takes the arguments of an authorizer. */
void microcluster_note_action(int action, const char *table, const char *database)
{
	bool writes = action == SQLITE_INSERT || action == SQLITE_UPDATE || action == SQLITE_DELETE;
	if (!writes || found == NULL || *found != MICROCLUSTER_NO_WRITE) {
		return;
	}
	if (action == SQLITE_DELETE || is_reserved(table) || sqlite3_stricmp(database, "main") != 0) {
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
