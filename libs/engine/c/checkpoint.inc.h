/*
 * Checkpoints the database of `f` on a new connection, which has no error to lose and no pending interrupt. Included by
 * vfs.c. Runs on the loop thread, and fails without effect if a reader or a writer is active.
 */
static int microcluster_checkpoint(struct vfsMainFile *f)
{
	/* Opening a connection parses the schema. A long read must not add that cost to every commit. */
	int rv = vfsShmLock(&f->database->shm, 0, SQLITE_SHM_NLOCK, true);
	if (rv != SQLITE_OK) {
		return rv;
	}
	vfsShmUnlock(&f->database->shm, 0, SQLITE_SHM_NLOCK, true);

	sqlite3 *conn = NULL;
	rv = sqlite3_open_v2(f->database->name, &conn, SQLITE_OPEN_READWRITE, f->vfs->config->name);
	if (rv == SQLITE_OK) {
		rv = VfsCheckpoint(conn);
	}
	sqlite3_close(conn);
	return rv;
}
