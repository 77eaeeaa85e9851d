/* Declares what the patches call. The Makefile includes this file in every translation unit. */
struct leader;

void microcluster_watch_statement(struct leader *leader);
int microcluster_is_harmless_pragma(const char *name, const char *value);
