/* Records why the leader has rejected a transaction. The client recognizes the messages. */
#include <sqlite3.h>
#include <stdarg.h>

#define MIB (1 << 20)

bool microcluster_reject(struct microcluster_writer *w, int code, const char *format, ...)
{
	va_list values;
	va_start(values, format);
	w->rejection.code = code;
	sqlite3_vsnprintf(sizeof w->rejection.message, w->rejection.message, format, values);
	va_end(values);
	return false;
}

bool microcluster_reject_growth(struct microcluster_writer *w, int code, const char *resource, uint64_t size, uint64_t needed, uint64_t available)
{
	return microcluster_reject(w, code, "with %llu MiB, the database would need %llu MiB of %s on each voter, and they have %llu MiB",
				   (sqlite3_uint64)(size + MIB - 1) / MIB, (sqlite3_uint64)(needed + MIB - 1) / MIB, resource,
				   (sqlite3_uint64)available / MIB);
}
