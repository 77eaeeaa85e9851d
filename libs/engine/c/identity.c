/* Tells the loader which build this is. */

/* Increment it when a patch changes. */
MICROCLUSTER_EXPORT int microcluster_engine_revision(void)
{
	return 9;
}

/* The recipe adds this file if the source is a later release than the pinned one. */
#if __has_include("untested.h")
MICROCLUSTER_EXPORT int microcluster_engine_is_untested(void)
{
	return 1;
}
#endif
