/* Installs a snapshot without a second copy of its pages. Included by vfs.c after staged-frames.inc.h. */

#define RELEASE_STEP_BYTES (4 << 20)

/* Returns the pages of the operating system that lie between `from` and `to` to the kernel. They then read as zeros. */
static void release_range(const char *from, const char *to)
{
	uintptr_t size = (uintptr_t)sysconf(_SC_PAGESIZE);
	uintptr_t start = ((uintptr_t)from + size - 1) / size * size, end = (uintptr_t)to / size * size;
	if (start < end) {
		madvise((void *)start, end - start, MADV_DONTNEED);
	}
}

/* Overwrites the database's pages, and releases the snapshot's as it goes. The caller holds all locks. */
static int microcluster_move_snapshot(struct vfsDatabase *d, const struct vfsSnapshot *snapshot)
{
	void **pages = resize_or_abort(NULL, sizeof *pages * snapshot->page_count);
	size_t released = 0;
	for (size_t i = 0; i < snapshot->page_count; i++) {
		pages[i] = i < d->n_pages ? d->pages[i] : resize_or_abort(NULL, snapshot->page_size);
		memcpy(pages[i], snapshot->pages[i], snapshot->page_size);
		size_t copied = (i + 1) * snapshot->page_size;
		if (copied - released >= RELEASE_STEP_BYTES && copied <= snapshot->disposable.bytes) {
			release_range(snapshot->disposable.start + released, snapshot->disposable.start + copied);
			released = copied;
		}
	}
	mtx_lock(&d->mtx);
	for (size_t i = snapshot->page_count; i < d->n_pages; i++) {
		sqlite3_free(d->pages[i]);
	}
	sqlite3_free(d->pages);
	d->pages = pages;
	d->n_pages = (unsigned)snapshot->page_count;
	mtx_unlock(&d->mtx);
	return SQLITE_OK;
}
