/* Exceptions to libdqlite's authorizer. `value` is NULL when the statement only reads the setting. */
#include <sqlite3.h>

static bool is(const char *name, const char *other)
{
	return sqlite3_stricmp(name, other) == 0;
}

bool microcluster_is_harmless_pragma(const char *name, const char *value)
{
	return is(name, "read_uncommitted") || (value == NULL && (is(name, "busy_timeout") || is(name, "locking_mode")));
}

static bool is_process_wide_pragma(const char *name, const char *value)
{
	return value != NULL &&
	       (is(name, "hard_heap_limit") || is(name, "soft_heap_limit") || is(name, "temp_store_directory"));
}

/* Takes the arguments of an authorizer. fts3_tokenizer() accepts a raw pointer, which SQLite later calls. */
bool microcluster_endangers_process(int action, const char *third, const char *fourth)
{
	return (action == SQLITE_PRAGMA && is_process_wide_pragma(third, fourth)) ||
	       (action == SQLITE_FUNCTION && is(fourth, "fts3_tokenizer"));
}
