/* Included by query.c. */

/*
 * Call it after each step. If SQLite has recompiled the statement, this replaces the header of the result, which begins
 * at `start`. Only the first step of a statement can recompile it, so no row is discarded.
 *
 * Returns false if there is not enough memory.
 */
static bool microcluster_update_columns(sqlite3_stmt *stmt, struct buffer *buffer, size_t start)
{
	if (sqlite3_stmt_status(stmt, SQLITE_STMTSTATUS_REPREPARE, 1) == 0) {
		return true;
	}
	const uint64_t count = (uint64_t)sqlite3_column_count(stmt);
	char *cursor = buffer__cursor(buffer, start);
	uint64__encode(&count, &cursor);
	buffer->offset = start + sizeof count;
	for (int i = 0; i < (int)count; i++) {
		const char *name = sqlite3_column_name(stmt, i);
		cursor = name != NULL ? buffer__advance(buffer, text__sizeof(&name)) : NULL;
		if (cursor == NULL) {
			return false;
		}
		text__encode(&name, &cursor);
	}
	return true;
}
