/* What wal-limit.inc.h needs from the VFS. Included by vfs.c after staged-frames.inc.h. Runs on the loop thread. */

struct microcluster_wal_usage microcluster_wal_usage(sqlite3 *conn)
{
	struct vfsMainFile *f = file_of(conn);
	return (struct microcluster_wal_usage){
		.wal = f->database->wal.n_frames,
		.database = committed_page_count(f->database),
		.allowed = f->max_retained_pages,
	};
}

void microcluster_try_checkpoint(sqlite3 *conn)
{
	checkpoint_if_due(file_of(conn));
}
