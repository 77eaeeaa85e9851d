/* Keeps a statement that has bypassed the write queue from taking the write lock. Included by vfs.c. */

void microcluster_set_read_only(sqlite3 *conn, bool is_read_only)
{
	sqlite3_file *file;
	int rv = sqlite3_file_control(conn, NULL, SQLITE_FCNTL_FILE_POINTER, &file);
	dqlite_assert(rv == SQLITE_OK);
	((struct vfsMainFile *)file)->is_read_only = is_read_only;
}

/* A write transaction takes a read lock first. A reader that rebuilds the WAL index takes the write lock without one. */
static bool microcluster_is_denied_lock(const struct vfsMainFile *f, int offset, int flags)
{
	return f->is_read_only && f->sharedMask != 0 && offset == VFS__WAL_WRITE_LOCK &&
	       flags == (SQLITE_SHM_LOCK | SQLITE_SHM_EXCLUSIVE);
}
