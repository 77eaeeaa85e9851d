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

/* The latest version of the first page among `frames`, or NULL. */
static const uint8_t *find_header(struct vfsFrame **frames, unsigned count)
{
	while (count-- > 0) {
		if (vfsFrameGetPageNumber(frames[count]) == 1) {
			return frames[count]->page;
		}
	}
	return NULL;
}

/* The first page after that many frames of the WAL, or zeros if the database is empty. */
static const uint8_t *header_after(struct vfsDatabase *d, unsigned n_frames)
{
	static const uint8_t empty[FORMAT__DB_HDR_SIZE];
	const uint8_t *header = find_header(d->wal.frames, n_frames);
	return header != NULL ? header : d->n_pages > 0 ? d->pages[0] : empty;
}

/* The size of the databases without their free pages. */
uint64_t microcluster_data_bytes(struct sqlite3_vfs *vfs)
{
	struct vfs *v = vfs->pAppData;
	uint64_t pages = 0;
	for (unsigned i = 0; i < v->n_databases; i++) {
		pages += used_pages(header_after(v->databases[i], v->databases[i]->wal.n_frames));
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
