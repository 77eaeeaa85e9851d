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

static uint32_t total_pages(const uint8_t *header)
{
	return ByteGetBe32(header + VFS__IN_HEADER_DATABASE_SIZE_OFFSET);
}

/* From the page count and the length of the freelist in a database's header. */
static uint32_t used_pages(const uint8_t *header)
{
	uint32_t total = total_pages(header), unused = ByteGetBe32(header + 36);
	return total > unused ? total - unused : 0;
}

/* The first page, or zeros if the database is empty. */
static const uint8_t *committed_header(struct vfsDatabase *d)
{
	static const uint8_t empty[FORMAT__DB_HDR_SIZE];
	for (unsigned i = d->wal.n_frames; i-- > 0;) {
		if (vfsFrameGetPageNumber(d->wal.frames[i]) == 1) {
			return d->wal.frames[i]->page;
		}
	}
	return d->n_pages > 0 ? d->pages[0] : empty;
}

/* The size of the databases without their free pages. */
uint64_t microcluster_data_bytes(struct sqlite3_vfs *vfs)
{
	struct vfs *v = vfs->pAppData;
	uint64_t pages = 0;
	for (unsigned i = 0; i < v->n_databases; i++) {
		pages += used_pages(committed_header(v->databases[i]));
	}
	return pages * v->config->page_size;
}

/* The memory of the databases and their WALs, without the open transaction. */
uint64_t microcluster_held_bytes(struct sqlite3_vfs *vfs)
{
	struct vfs *v = vfs->pAppData;
	uint64_t pages = 0;
	for (unsigned i = 0; i < v->n_databases; i++) {
		pages += v->databases[i]->n_pages + v->databases[i]->wal.n_frames;
	}
	return pages * v->config->page_size;
}

/* Heartbeats, and deletes whose triggers insert rows, can also need new pages, and must work when a node is full. */
static uint64_t bulk_pages(uint64_t before, uint64_t after, const struct vfsTransaction *transaction)
{
	return after > before + transaction->n_pages / 2 ? after - before : 0;
}

struct microcluster_growth microcluster_bulk_growth(sqlite3 *conn, const struct vfsTransaction *transaction)
{
	enum { SMALL_TRANSACTION_PAGES = 32, SCHEMA_COOKIE = 40 };
	struct vfsMainFile *f = file_of(conn);
	struct microcluster_growth growth = { .transaction = transaction, .page_size = f->vfs->config->page_size };
	for (unsigned i = transaction->n_pages; transaction->n_pages > SMALL_TRANSACTION_PAGES && i-- > 0;) {
		if (transaction->page_numbers[i] == 1) {
			const uint8_t *before = committed_header(f->database), *after = transaction->pages[i];
			growth.data_bytes = bulk_pages(used_pages(before), used_pages(after), transaction) * growth.page_size;
			growth.database_bytes = bulk_pages(total_pages(before), total_pages(after), transaction) * growth.page_size;
			growth.changes_schema = ByteGetBe32(before + SCHEMA_COOKIE) != ByteGetBe32(after + SCHEMA_COOKIE);
			break;
		}
	}
	return growth;
}
