/*
 * Judges the frames that SQLite writes to the WAL. Included by vfs.c after stored-databases.inc.h. The writer has the
 * write lock, so the pages before its transaction cannot change.
 */

#define SCHEMA_COOKIE_OFFSET 40

/* Runs on the loop thread, before and after each statement of the connection that has the write lock. */
void microcluster_set_writer(sqlite3 *conn, struct microcluster_writer *w)
{
	struct vfsMainFile *f = file_of(conn);
	f->database->wal.writer = w;
	if (w != NULL) {
		uint64_t own_bytes = (uint64_t)committed_page_count(f->database) * f->vfs->config->page_size;
		w->other_bytes = microcluster_database_bytes(w->storage->vfs) - own_bytes;
	}
}

/* Call it only while `conn` runs a write. It then has the write lock, unless it is a connection for local reads. */
struct microcluster_writer *microcluster_writer_of(sqlite3 *conn)
{
	return sqlite3_db_readonly(conn, "main") ? NULL : file_of(conn)->database->wal.writer;
}

const void *microcluster_page_of(const struct vfsFrame *frame)
{
	return frame->page;
}

static struct microcluster_growth growth_of(uint64_t other_bytes, uint64_t page_size, uint32_t before, uint32_t after)
{
	return (struct microcluster_growth){ other_bytes + before * page_size, after > before ? (after - before) * page_size : 0 };
}

/* Returns whether the transaction, whose last frame SQLite has just written, may commit. */
static bool microcluster_admit_commit(struct vfsDatabase *d, uint32_t page_size)
{
	struct vfsWal *wal = &d->wal;
	struct microcluster_writer *w = wal->writer;
	struct microcluster_commit c = { .frames = wal->tx, .n_frames = wal->n_tx, .page_size = page_size, .kind = w->kind };
	/* A transaction that leaves the first page unchanged neither adds a page nor changes the schema. */
	const uint8_t *after = find_header(wal->tx, wal->n_tx);
	c.data.before = w->storage->usage.data;
	if (after != NULL) {
		mtx_lock(&wal->mtx);
		const uint8_t *before = header_after(d, wal->n_frames + wal->staging.n_frames);
		c.database = growth_of(w->other_bytes, page_size, total_pages(before), total_pages(after));
		c.data = growth_of(w->other_bytes, page_size, used_pages(before), used_pages(after));
		/* A migration or a restore inserts rows in place of others. */
		if (ByteGetBe32(before + SCHEMA_COOKIE_OFFSET) != ByteGetBe32(after + SCHEMA_COOKIE_OFFSET)) {
			c.kind = MICROCLUSTER_SCHEMA_CHANGE;
		}
		mtx_unlock(&wal->mtx);
	}
	return microcluster_fits_memory(w, &c) && microcluster_fits_capacity(w, &c);
}

/* Called when SQLite has written the page of a frame. It writes that of the commit frame last, and only once. */
static int microcluster_admit_frame(struct vfsDatabase *d, struct vfsFrame *frame, uint32_t page_size)
{
	struct microcluster_writer *w = d->wal.writer;
	bool is_commit = vfsFrameGetDatabaseSize(frame) != 0;
	if (is_commit) {
		/* An admitted transaction is replicated, so its statement must no longer fail. */
		microcluster_lift_allocation_limit();
	}
	if (w == NULL || (microcluster_fits_transaction(w, d->wal.n_tx, page_size) && (!is_commit || microcluster_admit_commit(d, page_size)))) {
		return SQLITE_OK;
	}
	/* Without its commit marker, the transaction is discarded when SQLite releases the write lock. */
	BytePutBe32(0, frame->header + 4);
	return MICROCLUSTER_IOERR_REJECTED;
}
