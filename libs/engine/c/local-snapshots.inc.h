/*
 * Snapshots of a database that hold none of the WAL's locks (docs/internals/local-reads.md). Included by vfs.c.
 *
 * The caller of a function that takes a snapshot must hold `readers.mtx` of its database.
 */

/* 32 MiB. Limits the memory of one snapshot. */
#define MAX_PRESERVED_PAGES 8192
/* 128 MiB. Limits the time that one checkpoint spends on all snapshots. */
#define MAX_COPIES_PER_CHECKPOINT 32768

struct local_snapshot {
	/* In local_readers.snapshots, unless the snapshot has ended or was aborted. */
	queue queue;
	uint32_t version, page_size, n_pages;
	/* How many frames of the current WAL it sees. */
	unsigned n_frames;
	/* Its own copies of the pages that checkpoints have overwritten. */
	struct frame_table preserved;
};

static void add_frame(struct frame_table *table, struct vfsFrame *frame)
{
	struct vfsFrame **bucket = &table->buckets[vfsFrameGetPageNumber(frame) % FRAME_BUCKETS];
	frame->position = table->count++;
	frame->older = *bucket;
	*bucket = frame;
}

/* The newest version of a page among the first `count` frames, or NULL. */
static const uint8_t *find_page(const struct frame_table *table, unsigned count, uint32_t number)
{
	for (struct vfsFrame *frame = table->buckets[number % FRAME_BUCKETS]; frame != NULL; frame = frame->older) {
		if (frame->position < count && vfsFrameGetPageNumber(frame) == number) {
			return frame->page;
		}
	}
	return NULL;
}

/* Returns NULL for a page that was never written. */
static const uint8_t *snapshot_page(struct vfsDatabase *d, const struct local_snapshot *s, uint32_t number)
{
	const uint8_t *page = find_page(&s->preserved, s->preserved.count, number);
	if (page == NULL) {
		page = find_page(&d->readers.wal, s->n_frames, number);
	}
	return page != NULL ? page : vfsDatabasePageLookup(d, number);
}

static uint32_t committed_page_count(struct vfsDatabase *d)
{
	struct vfsWal *w = &d->wal;
	return w->n_frames > 0 ? vfsFrameGetDatabaseSize(w->frames[w->n_frames - 1]) : d->n_pages;
}

static void begin_snapshot(struct vfsDatabase *d, struct local_snapshot *s)
{
	struct local_readers *readers = &d->readers;
	mtx_lock(&d->wal.mtx);
	while (readers->wal.count < d->wal.n_frames) {
		add_frame(&readers->wal, d->wal.frames[readers->wal.count]);
		readers->version++;
	}
	s->n_pages = committed_page_count(d);
	mtx_unlock(&d->wal.mtx);
	s->n_frames = readers->wal.count;
	s->version = readers->version;
	s->page_size = vfsDatabaseGetPageSize(d);
	queue_insert_tail(&readers->snapshots, &s->queue);
}

/* Idempotent. */
static void end_snapshot(struct local_snapshot *s)
{
	queue_remove(&s->queue);
	queue_init(&s->queue);
	for (struct vfsFrame **bucket = s->preserved.buckets; s->preserved.count > 0; bucket++) {
		while (*bucket != NULL) {
			struct vfsFrame *frame = *bucket;
			*bucket = frame->older;
			vfsFrameDestroy(frame);
			s->preserved.count--;
		}
	}
}

/* Returns false if the snapshot needs the page and cannot keep it. */
static bool preserve_page(struct vfsDatabase *d, struct local_snapshot *s, uint32_t number)
{
	const uint8_t *page = number <= s->n_pages ? snapshot_page(d, s, number) : NULL;
	if (page == NULL || find_page(&s->preserved, s->preserved.count, number) != NULL) {
		return true;
	}
	bool has_room = s->preserved.count < MAX_PRESERVED_PAGES && d->readers.copies++ < MAX_COPIES_PER_CHECKPOINT;
	struct vfsFrame *copy = has_room ? vfsFrameCreate(s->page_size) : NULL;
	if (copy == NULL) {
		return false;
	}
	BytePutBe32(number, copy->header);
	memcpy(copy->page, page, s->page_size);
	add_frame(&s->preserved, copy);
	return true;
}

/* Copies the pages that a checkpoint will replace with newer versions, or truncate. It keeps all others. */
static bool preserve_snapshot(struct vfsDatabase *d, struct local_snapshot *s)
{
	bool is_whole = true;
	for (unsigned i = s->n_frames; is_whole && i < d->wal.n_frames; i++) {
		is_whole = preserve_page(d, s, vfsFrameGetPageNumber(d->wal.frames[i]));
	}
	for (uint32_t number = committed_page_count(d) + 1; is_whole && number <= s->n_pages; number++) {
		is_whole = preserve_page(d, s, number);
	}
	s->n_frames = 0;
	return is_whole;
}

enum wal_reset { FOR_CHECKPOINT, FOR_RESTORE };

/* Runs on the loop thread before the WAL is emptied. Readers wait until microcluster_resume_readers(). */
static void microcluster_pause_readers(struct vfsDatabase *d, enum wal_reset reason)
{
	struct local_readers *readers = &d->readers;
	mtx_lock(&readers->mtx);
	readers->copies = 0;
	for (queue *item = queue_head(&readers->snapshots); item != &readers->snapshots;) {
		struct local_snapshot *s = QUEUE_DATA(item, struct local_snapshot, queue);
		item = item->next;
		if (reason == FOR_RESTORE || !preserve_snapshot(d, s)) {
			end_snapshot(s);
		}
	}
	readers->wal = (struct frame_table){};
	readers->version++;
}

static void microcluster_resume_readers(struct vfsDatabase *d)
{
	mtx_unlock(&d->readers.mtx);
}
