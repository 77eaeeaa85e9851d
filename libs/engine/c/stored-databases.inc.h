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

/* From the page count and the length of the freelist in a database's header. */
static uint32_t used_pages(const uint8_t *header)
{
	uint32_t total = ByteGetBe32(header + 28), unused = ByteGetBe32(header + 36);
	return total > unused ? total - unused : 0;
}

static uint32_t committed_used_pages(struct vfsDatabase *d)
{
	for (unsigned i = d->wal.n_frames; i-- > 0;) {
		if (vfsFrameGetPageNumber(d->wal.frames[i]) == 1) {
			return used_pages(d->wal.frames[i]->page);
		}
	}
	return d->n_pages > 0 ? used_pages(d->pages[0]) : 0;
}

/* The size of the databases without their free pages. */
uint64_t microcluster_data_bytes(struct sqlite3_vfs *vfs)
{
	struct vfs *v = vfs->pAppData;
	uint64_t pages = 0;
	for (unsigned i = 0; i < v->n_databases; i++) {
		pages += committed_used_pages(v->databases[i]);
	}
	return pages * v->config->page_size;
}

/*
 * The bytes that a transaction adds to the data, or 0 unless it is large and consists mostly of new pages. Heartbeats,
 * and deletes whose triggers insert rows, can also need new pages, and must work when the disks are full.
 */
uint64_t microcluster_bulk_growth(sqlite3 *conn, const struct vfsTransaction *transaction)
{
	enum { SMALL_TRANSACTION_PAGES = 32 };
	if (transaction->n_pages <= SMALL_TRANSACTION_PAGES) {
		return 0;
	}
	struct vfsMainFile *f = file_of(conn);
	for (unsigned i = transaction->n_pages; i-- > 0;) {
		if (transaction->page_numbers[i] == 1) {
			uint64_t before = committed_used_pages(f->database), after = used_pages(transaction->pages[i]);
			return after > before + transaction->n_pages / 2 ? (after - before) * f->vfs->config->page_size : 0;
		}
	}
	return 0;
}
