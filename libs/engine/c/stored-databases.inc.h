/* The sizes of all databases of a node. Included by vfs.c after local-snapshots.inc.h. Runs on the loop thread. */

uint64_t microcluster_database_bytes(struct sqlite3_vfs *vfs)
{
	struct vfs *v = vfs->pAppData;
	uint64_t pages = 0;
	for (unsigned i = 0; i < v->n_databases; i++) {
		pages += committed_page_count(v->databases[i]);
	}
	return pages * v->config->page_size;
}

/* Frees the pages that databases have dropped, and long WALs. Returns false if a reader or a writer is in the way. */
bool microcluster_truncate_databases(struct sqlite3_vfs *vfs)
{
	struct vfs *v = vfs->pAppData;
	bool is_done = true;
	for (unsigned i = 0; i < v->n_databases; i++) {
		struct vfsDatabase *d = v->databases[i];
		if (d->n_pages > committed_page_count(d) || d->wal.n_frames >= v->config->checkpoint_threshold) {
			is_done &= microcluster_checkpoint(&(struct vfsMainFile){ .vfs = v, .database = d }) == SQLITE_OK;
		}
	}
	return is_done;
}
