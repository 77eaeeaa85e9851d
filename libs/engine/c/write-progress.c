/*
 * Makes the progress of a long write visible (docs/internals/storage.md). A single large write or flush fills the
 * device's queue, so no other write completes before it, and the disk cannot be told from one that hangs.
 */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>
#include <uv.h>

/* A part is a multiple of the smallest one, so it is aligned for direct I/O. */
enum { MIN_PART_BYTES = 1 << 20, MAX_PART_BYTES = 8 << 20 };
#define PART_NS 2000000000ULL

static _Atomic uint64_t durable_writes;

/* Grows whenever a node of this process has made data durable. Runs on any thread. */
MICROCLUSTER_EXPORT uint64_t microcluster_write_progress(void)
{
	return durable_writes;
}

void microcluster_count_write(void)
{
	durable_writes++;
}

/* The first part is small, because the disk may just have become slow. The others are large, to save flushes. */
static void begin_part(struct microcluster_parts *p)
{
	uint64_t now = uv_hrtime();
	uint64_t bytes = p->bytes * PART_NS / (now - p->began_ns + 1) / MIN_PART_BYTES * MIN_PART_BYTES;
	p->bytes = p->left = bytes < MIN_PART_BYTES ? MIN_PART_BYTES : bytes > MAX_PART_BYTES ? MAX_PART_BYTES : bytes;
	p->began_ns = now;
}

/*
 * Writes at the file's position, and makes each complete part durable. The caller flushes the rest. Returns 0, or a
 * negative error number. Runs on a worker thread.
 */
int microcluster_write_parts(struct microcluster_parts *p, int fd, const char *data, size_t bytes)
{
	while (bytes > 0) {
		if (p->left == 0) {
			begin_part(p);
		}
		ssize_t written = write(fd, data, bytes < p->left ? bytes : p->left);
		if (written < 0 && errno == EINTR) {
			continue;
		}
		if (written <= 0) {
			return written < 0 ? -errno : -ENOSPC;
		}
		data += written;
		bytes -= (size_t)written;
		p->left -= (size_t)written;
		if (p->left == 0) {
			if ((fcntl(fd, F_GETFL) & O_DSYNC) == 0 && fdatasync(fd) != 0) {
				return -errno;
			}
			microcluster_count_write();
		}
	}
	return 0;
}
