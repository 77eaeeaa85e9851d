/* Tells the loader which build this is. */

/* When a patch changes, increment it, and update package/NOTICE and pinned-engine.ts. */
MICROCLUSTER_EXPORT int microcluster_engine_revision(void)
{
	return 19;
}
