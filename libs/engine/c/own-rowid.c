/*
 * Finds out whether a statement has added a row. SQLite's last rowid keeps its value after an ignored row, an upsert
 * that updates, and an insert into a view or a table without rowids. Comparing it with the previous value is not
 * enough, because two tables can have the same rowid. It is therefore replaced by a marker while the statement runs.
 */
#include "../src/leader.h"

/* Far from the rowids that SQLite generates. A row with exactly this rowid is reported as not added. */
#define NO_ROWID (INT64_MIN + 0x6d632d726f7769)

/* Hides the marker from SQL. */
static void last_insert_rowid(sqlite3_context *context, int, sqlite3_value **)
{
	const struct leader *leader = sqlite3_user_data(context);
	const sqlite3_int64 rowid = sqlite3_last_insert_rowid(leader->conn);
	sqlite3_result_int64(context, rowid == NO_ROWID ? leader->previous_rowid : rowid);
}

int microcluster_track_rowid(struct leader *leader)
{
	return sqlite3_create_function(leader->conn, "last_insert_rowid", 0, SQLITE_UTF8 | SQLITE_INNOCUOUS, leader,
				       last_insert_rowid, NULL, NULL);
}

void microcluster_before_exec(struct leader *leader)
{
	leader->previous_rowid = sqlite3_last_insert_rowid(leader->conn);
	sqlite3_set_last_insert_rowid(leader->conn, NO_ROWID);
}

void microcluster_after_exec(struct leader *leader)
{
	leader->has_added_row = sqlite3_last_insert_rowid(leader->conn) != NO_ROWID;
	if (!leader->has_added_row) {
		sqlite3_set_last_insert_rowid(leader->conn, leader->previous_rowid);
	}
}

/* Other clients get SQLite's value, as they do from any other build. */
int64_t microcluster_reported_rowid(struct leader *leader)
{
	const sqlite3_int64 rowid = sqlite3_last_insert_rowid(leader->conn);
	/* Test the rowid first. A local connection never has one, and its file cannot be asked for extensions. */
	return rowid != 0 && !leader->has_added_row && microcluster_uses_extensions(leader->conn) ? 0 : rowid;
}
