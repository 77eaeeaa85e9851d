/*
 * Fails SQLite's allocations for a write that would exhaust the leader's memory. The WAL does not show that, because our
 * client keeps changed pages in SQLite's cache until the commit, and one row or one sort can copy a value many times.
 */
#include <sqlite3.h>
#include <stddef.h>

static sqlite3_mem_methods original;
/* The transaction whose statement is running on this thread. */
static _Thread_local struct microcluster_writer *limited;

/* SQLite holds the mutex of its allocator during these two calls. */
static void *limited_malloc(int size)
{
	return limited == NULL || microcluster_fits_heap(limited, (uint64_t)size) ? original.xMalloc(size) : NULL;
}

static void *limited_realloc(void *memory, int size)
{
	int added = limited == NULL ? 0 : size - original.xSize(memory);
	return added <= 0 || microcluster_fits_heap(limited, (uint64_t)added) ? original.xRealloc(memory, size) : NULL;
}

/* SQLite accepts an allocator only before its first use. The Makefile keeps this library loaded from then on. */
__attribute__((constructor)) static void install_allocator(void)
{
	if (sqlite3_config(SQLITE_CONFIG_GETMALLOC, &original) == SQLITE_OK) {
		sqlite3_mem_methods methods = original;
		methods.xMalloc = limited_malloc;
		methods.xRealloc = limited_realloc;
		sqlite3_config(SQLITE_CONFIG_MALLOC, &methods);
	}
}

/* Replaces sqlite3_step(). A ROLLBACK must not fail, and SQLite counts it as read-only. */
int microcluster_step(sqlite3_stmt *stmt)
{
	microcluster_assert(limited == NULL);
	limited = sqlite3_stmt_readonly(stmt) ? NULL : microcluster_writer_of(sqlite3_db_handle(stmt));
	microcluster_assert(limited == NULL || sqlite3_strnicmp(sqlite3_sql(stmt), "ROLLBACK", 8) != 0);
	int result = sqlite3_step(stmt);
	limited = NULL;
	return result;
}

/* Lets the rest of the current step allocate freely. */
void microcluster_lift_allocation_limit(void)
{
	limited = NULL;
}
