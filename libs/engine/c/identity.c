/* Tells the loader which build this is. */

/* When a patch changes, increment it, and update package/NOTICE. */
MICROCLUSTER_EXPORT int microcluster_engine_revision(void)
{
	return 16;
}

/* The recipe adds this file if libdqlite or SQLite is a later release than the pinned one. */
#if __has_include("untested.h")
MICROCLUSTER_EXPORT int microcluster_engine_is_untested(void)
{
	return 1;
}
#endif
