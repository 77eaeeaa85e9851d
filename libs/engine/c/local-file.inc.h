/*
 * Presents a database to SQLite as a read-only file without a WAL. The file has the contents of one snapshot for as long
 * as SQLite holds its lock. Included by vfs.c after local-snapshots.inc.h.
 */

struct local_file {
	/* libdqlite casts the file of any connection to this type. It never holds a lock or a transaction. */
	struct vfsMainFile main;
	struct local_snapshot snapshot;
	/* Whether SQLite has tried to read an aborted snapshot. Never reset, because the client then disconnects. */
	bool has_failed;
};

static int lock_local_file(sqlite3_file *file, int level)
{
	struct local_file *f = (struct local_file *)file;
	struct vfsDatabase *d = f->main.database;
	if (d == NULL || level > SQLITE_LOCK_SHARED) {
		return SQLITE_READONLY;
	}
	mtx_lock(&d->readers.mtx);
	end_snapshot(&f->snapshot);
	if (level == SQLITE_LOCK_SHARED) {
		begin_snapshot(d, &f->snapshot);
	}
	mtx_unlock(&d->readers.mtx);
	return SQLITE_OK;
}

static int unlock_local_file(sqlite3_file *file, int level)
{
	return level == SQLITE_LOCK_NONE ? lock_local_file(file, level) : SQLITE_OK;
}

/* Declares a file without a WAL. The change counter tells SQLite when to drop its cached pages. */
static void rewrite_header(uint8_t *header, const struct local_snapshot *s)
{
	enum { WRITE_VERSION = 18, READ_VERSION = 19, CHANGE_COUNTER = 24, VERSION_VALID_FOR = 92 };
	header[WRITE_VERSION] = header[READ_VERSION] = 1;
	BytePutBe32(s->version, header + CHANGE_COUNTER);
	BytePutBe32(s->version, header + VERSION_VALID_FOR);
}

/* SQLite never reads across the end of a page. */
static void read_snapshot(struct vfsDatabase *d, const struct local_snapshot *s, void *out, size_t size, uint64_t offset)
{
	PRE(offset % s->page_size + size <= s->page_size);
	const uint8_t *page = snapshot_page(d, s, (uint32_t)(offset / s->page_size) + 1);
	if (page == NULL) {
		memset(out, 0, size);
		return;
	}
	memcpy(out, page + offset % s->page_size, size);
	uint8_t header[FORMAT__DB_HDR_SIZE];
	if (offset < sizeof header) {
		rewrite_header(memcpy(header, page, sizeof header), s);
		memcpy(out, header + offset, size < sizeof header - offset ? size : sizeof header - offset);
	}
}

static int read_local_file(sqlite3_file *file, void *out, int size, sqlite3_int64 offset)
{
	struct local_file *f = (struct local_file *)file;
	struct vfsDatabase *d = f->main.database;
	if (d == NULL) {
		/* SQLite guesses the page size while it opens the file, and checks it in each transaction. */
		memset(out, 0, (size_t)size);
		return SQLITE_IOERR_SHORT_READ;
	}
	mtx_lock(&d->readers.mtx);
	bool is_aborted = queue_empty(&f->snapshot.queue);
	if (!is_aborted) {
		read_snapshot(d, &f->snapshot, out, (size_t)size, (uint64_t)offset);
	}
	mtx_unlock(&d->readers.mtx);
	f->has_failed |= is_aborted;
	return is_aborted ? MICROCLUSTER_IOERR_ABORTED : SQLITE_OK;
}

/* SQLite does not always pass on the error of a read. An integrity check reports it as damage, and succeeds. */
bool microcluster_has_local_read_failed(sqlite3 *conn)
{
	return ((struct local_file *)file_of(conn))->has_failed;
}

static int local_file_size(sqlite3_file *file, sqlite3_int64 *size)
{
	const struct local_snapshot *s = &((struct local_file *)file)->snapshot;
	*size = (sqlite3_int64)s->n_pages * s->page_size;
	return SQLITE_OK;
}

static int close_local_file(sqlite3_file *file)
{
	bool has_database = unlock_local_file(file, SQLITE_LOCK_NONE) == SQLITE_OK;
	return has_database ? vfsMainFileClose(file) : SQLITE_OK;
}

static sqlite3_io_methods local_methods;
static sqlite3_vfs local_vfs;

static int open_local_file(sqlite3_vfs *vfs, const char *name, sqlite3_file *file, int flags, int *out_flags)
{
	if (name == NULL) {
		/* A temporary file, such as that of a large sort. */
		vfs = sqlite3_vfs_find("unix");
		return vfs->xOpen(vfs, NULL, file, flags, out_flags);
	}
	struct local_file *f = (struct local_file *)file;
	*f = (struct local_file){ .main.base.pMethods = &local_methods };
	queue_init(&f->snapshot.queue);
	if (out_flags != NULL) {
		*out_flags = SQLITE_OPEN_READONLY;
	}
	return SQLITE_OK;
}

/* SQLite looks for a journal and a WAL. */
static int find_no_file(sqlite3_vfs *vfs, const char *name, int flags, int *exists)
{
	(void)vfs, (void)name, (void)flags;
	*exists = 0;
	return SQLITE_OK;
}

static void register_local_vfs(void)
{
	local_methods = vfsNoopMethods;
	local_methods.xClose = close_local_file;
	local_methods.xRead = read_local_file;
	local_methods.xFileSize = local_file_size;
	local_methods.xLock = lock_local_file;
	local_methods.xUnlock = unlock_local_file;

	local_vfs = *sqlite3_vfs_find("unix");
	PRE((size_t)local_vfs.szOsFile <= sizeof(struct local_file));
	local_vfs.szOsFile = sizeof(struct local_file);
	local_vfs.zName = "microcluster-local";
	local_vfs.xOpen = open_local_file;
	local_vfs.xAccess = find_no_file;
	local_vfs.xFullPathname = vfsFullPathname;
	sqlite3_vfs_register(&local_vfs, 0);
}

/* Runs on the loop thread. Returns NULL if the node does not have the database. */
sqlite3 *microcluster_open_local_file(const char *vfs_name, const char *name)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	pthread_once(&once, register_local_vfs);

	struct vfs *vfs = sqlite3_vfs_find(vfs_name)->pAppData;
	struct vfsDatabase *d = vfsDatabaseLookup(vfs, name);
	sqlite3 *conn = NULL;
	int flags = SQLITE_OPEN_READONLY | SQLITE_OPEN_EXRESCODE;
	if (d == NULL || d->n_pages == 0 || sqlite3_open_v2("local", &conn, flags, local_vfs.zName) != SQLITE_OK) {
		sqlite3_close(conn);
		return NULL;
	}
	file_of(conn)->vfs = vfs;
	file_of(conn)->database = d;
	d->open_count++;
	sqlite3_set_authorizer(conn, vfsAuthorizer, NULL);
	return conn;
}
