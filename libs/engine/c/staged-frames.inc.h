/*
 * WAL frames that SQLite has committed and Raft has not (docs/internals/shared-commits.md). Included by vfs.c.
 *
 * Staged frames follow the published ones in `wal.frames`. Readers do not see them, because the shared WAL index does
 * not list them. The WAL's write lock stays taken while there are any, and one connection at a time may borrow it.
 *
 * All functions run on the loop thread, and `conn` must not be running a statement. The borrower may be.
 */

/* Two copies of the index header, and then the read marks, which belong to the readers. */
#define INDEX_PREFIX_SIZE (2 * VFS__WAL_INDEX_HEADER_SIZE + 40)
#define WRITE_LOCK_MASK (1 << VFS__WAL_WRITE_LOCK)

/* Limits the size of a Raft entry, and the time until the write lock is free for a checkpoint. */
#define MAX_FRAMES_WHILE_LOCKED 512

static struct vfsMainFile *file_of(sqlite3 *conn)
{
	sqlite3_file *file;
	int rv = sqlite3_file_control(conn, NULL, SQLITE_FCNTL_FILE_POINTER, &file);
	dqlite_assert(rv == SQLITE_OK);
	return (struct vfsMainFile *)file;
}

/* Aborting is safe, because nothing that is staged has been acknowledged. */
static void *resize_or_abort(void *memory, size_t size)
{
	memory = sqlite3_realloc64(memory, size);
	dqlite_assert(memory != NULL);
	return memory;
}

static void resize_index(struct microcluster_index *index, size_t size)
{
	index->bytes = resize_or_abort(index->bytes, size);
	index->size = size;
}

static void write_shared_index(struct vfsShm *shm, const struct microcluster_index *index, size_t from, size_t size)
{
	ssize_t written = pwrite(shm->fd, index->bytes + from, size, (off_t)from);
	dqlite_assert(written == (ssize_t)size);
	__sync_synchronize();
}

/* In the order that SQLite's readers expect: the hash tables, the second header, the first header. */
static void publish_index(struct vfsShm *shm, const struct microcluster_index *index)
{
	write_shared_index(shm, index, INDEX_PREFIX_SIZE, index->size - INDEX_PREFIX_SIZE);
	write_shared_index(shm, index, VFS__WAL_INDEX_HEADER_SIZE, VFS__WAL_INDEX_HEADER_SIZE);
	write_shared_index(shm, index, 0, VFS__WAL_INDEX_HEADER_SIZE);
}

static void unlock_if_unused(struct vfsDatabase *d)
{
	struct vfsWal *w = &d->wal;
	if (w->staging.is_lent || (w->staging.n_frames > 0 && !w->staging.is_discarded)) {
		return;
	}
	mtx_lock(&w->mtx);
	for (unsigned i = 0; i < w->staging.n_frames; i++) {
		vfsFrameDestroy(w->frames[w->n_frames + i]);
	}
	microcluster_return_pages(w->staging.n_frames);
	sqlite3_free(w->staging.latest.bytes);
	sqlite3_free(w->staging.in_flight.bytes);
	w->staging = (struct microcluster_staging){};
	mtx_unlock(&w->mtx);
	vfsShmUnlock(&d->shm, VFS__WAL_WRITE_LOCK, 1, true);
}

/* Call it whenever the write lock may have become free, or a stream of borrowers would starve checkpoints. */
static void checkpoint_if_due(struct vfsMainFile *f)
{
	if (f->database->wal.n_frames >= f->vfs->config->checkpoint_threshold) {
		microcluster_checkpoint(f);
	}
}

/* The number of frames before those of the open transaction. Publishing does not change it. Runs on any thread. */
static unsigned microcluster_frame_count(struct vfsWal *w)
{
	mtx_lock(&w->mtx);
	unsigned count = w->n_frames + w->staging.n_frames;
	mtx_unlock(&w->mtx);
	return count;
}

bool microcluster_has_staged(sqlite3 *conn)
{
	return file_of(conn)->database->wal.staging.n_frames > 0;
}

bool microcluster_may_stage_more(sqlite3 *conn)
{
	return file_of(conn)->database->wal.staging.n_since_lock < MAX_FRAMES_WHILE_LOCKED;
}

bool microcluster_uses_extensions(sqlite3 *conn)
{
	return file_of(conn)->uses_extensions;
}

/* Call it before BEGIN runs. If frames are staged, the connection borrows the write lock and sees them. */
void microcluster_begin_staging(sqlite3 *conn)
{
	struct vfsMainFile *f = file_of(conn);
	struct microcluster_staging *staging = &f->database->wal.staging;
	PRE(f->exclMask == 0 && f->sharedMask == 0);
	PRE(!staging->is_lent && !staging->is_discarded);
	f->is_staging = true;
	if (staging->n_frames == 0) {
		return;
	}

	int regions = (int)(staging->latest.size / VFS__WAL_INDEX_REGION_SIZE);
	void volatile *last;
	int rv = vfsMainFileShmMap(&f->base, regions - 1, VFS__WAL_INDEX_REGION_SIZE, 0, &last);
	dqlite_assert(rv == SQLITE_OK && last != NULL);
	rv = vfsRedirectShm(f);
	dqlite_assert(rv == SQLITE_OK);
	for (int i = 0; i < regions; i++) {
		memcpy(f->mappedShmRegions.ptr[i], staging->latest.bytes + (size_t)i * VFS__WAL_INDEX_REGION_SIZE,
		       VFS__WAL_INDEX_REGION_SIZE);
	}
	f->exclMask = WRITE_LOCK_MASK;
	f->is_borrowing = true;
	staging->is_lent = true;
}

static void stage_transaction(struct vfsMainFile *f)
{
	struct vfsWal *w = &f->database->wal;
	PRE(vfsFrameGetDatabaseSize(w->tx[w->n_tx - 1]) > 0 && !w->staging.is_discarded);
	mtx_lock(&w->mtx);
	unsigned count = w->n_frames + w->staging.n_frames;
	w->frames = resize_or_abort(w->frames, sizeof *w->frames * (count + w->n_tx));
	memcpy(w->frames + count, w->tx, sizeof *w->tx * w->n_tx);
	w->staging.n_frames += w->n_tx;
	mtx_unlock(&w->mtx);
	w->staging.n_since_lock += w->n_tx;
	w->n_tx = 0;

	resize_index(&w->staging.latest, (size_t)f->mappedShmRegions.len * VFS__WAL_INDEX_REGION_SIZE);
	for (int i = 0; i < f->mappedShmRegions.len; i++) {
		memcpy(w->staging.latest.bytes + (size_t)i * VFS__WAL_INDEX_REGION_SIZE, f->mappedShmRegions.ptr[i],
		       VFS__WAL_INDEX_REGION_SIZE);
	}
}

/* Drops the frames that were not staged, and the connection's private index. */
static void microcluster_return_write_lock(struct vfsMainFile *f)
{
	struct vfsWal *w = &f->database->wal;
	f->is_staging = false;
	if ((f->exclMask & WRITE_LOCK_MASK) == 0) {
		return;
	}
	for (unsigned i = 0; i < w->n_tx; i++) {
		vfsFrameDestroy(w->tx[i]);
	}
	sqlite3_free(w->tx);
	microcluster_return_pages(w->n_tx);
	w->tx = NULL;
	w->n_tx = 0;
	int rv = vfsRollbackShm(f);
	dqlite_assert(rv == SQLITE_OK);
	f->exclMask &= (uint16_t)~WRITE_LOCK_MASK;
	f->is_borrowing = false;
	w->staging.is_lent = false;
	unlock_if_unused(f->database);
}

/* Call it when SQLite has ended the transaction. Returns whether it has staged frames, which `may_stage` permits. */
bool microcluster_end_staging(sqlite3 *conn, bool may_stage)
{
	struct vfsMainFile *f = file_of(conn);
	bool stages = may_stage && (f->exclMask & WRITE_LOCK_MASK) != 0 && f->database->wal.n_tx > 0;
	if (stages) {
		stage_transaction(f);
	}
	microcluster_return_write_lock(f);
	checkpoint_if_due(f);
	return stages;
}

/*
 * Returns the latest version of each staged page, and marks the staged frames as in flight. The caller frees the two
 * arrays, but not the pages.
 */
struct vfsTransaction microcluster_collect_staged(sqlite3 *conn)
{
	struct vfsWal *w = &file_of(conn)->database->wal;
	struct microcluster_staging *staging = &w->staging;
	PRE(staging->n_frames > 0 && staging->n_in_flight == 0);
	staging->n_in_flight = staging->n_frames;
	resize_index(&staging->in_flight, staging->latest.size);
	memcpy(staging->in_flight.bytes, staging->latest.bytes, staging->latest.size);

	struct vfsFrame **frames = w->frames + w->n_frames;
	uint32_t database_size = vfsFrameGetDatabaseSize(frames[staging->n_frames - 1]);
	uint8_t *seen = memset(resize_or_abort(NULL, database_size / 8 + 1), 0, database_size / 8 + 1);
	struct vfsTransaction merged = {
		.page_numbers = resize_or_abort(NULL, sizeof *merged.page_numbers * staging->n_frames),
		.pages = resize_or_abort(NULL, sizeof *merged.pages * staging->n_frames),
	};
	for (unsigned i = staging->n_frames; i-- > 0;) {
		uint32_t page = vfsFrameGetPageNumber(frames[i]);
		if (page > database_size || (seen[page / 8] & (1 << page % 8)) != 0) {
			continue;
		}
		seen[page / 8] |= (uint8_t)(1 << page % 8);
		merged.page_numbers[merged.n_pages] = page;
		merged.pages[merged.n_pages++] = frames[i]->page;
	}
	sqlite3_free(seen);
	return merged;
}

/* Makes the frames that are in flight visible. They have the same effect as the entry that the followers apply. */
void microcluster_publish_staged(sqlite3 *conn)
{
	struct vfsMainFile *f = file_of(conn);
	struct vfsWal *w = &f->database->wal;
	PRE(w->staging.n_in_flight > 0 && !w->staging.is_discarded);
	mtx_lock(&w->mtx);
	w->n_frames += w->staging.n_in_flight;
	w->staging.n_frames -= w->staging.n_in_flight;
	mtx_unlock(&w->mtx);
	w->staging.n_in_flight = 0;
	publish_index(&f->database->shm, &w->staging.in_flight);
	unlock_if_unused(f->database);
	checkpoint_if_due(f);
}

/* A borrower may still be reading the frames. They are then freed when it returns the write lock. */
void microcluster_discard_staged(sqlite3 *conn)
{
	struct vfsDatabase *d = file_of(conn)->database;
	PRE(d->wal.staging.n_frames > 0);
	d->wal.staging.is_discarded = true;
	unlock_if_unused(d);
}
