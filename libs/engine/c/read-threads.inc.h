/*
 * Keeps reads from occupying all threads of libuv's pool, which Raft needs to store entries. Included by uv_work.c. Runs on
 * the loop thread.
 */

/* The database process has a pool of 40 threads. */
#define MAX_RUNNING_READS 32

static void uvAsyncAfterWorkCb(uv_work_t *work, int status);

static int microcluster_start_work(struct uvAsyncWork *w)
{
	struct uv *uv = w->uv;
	if (w->req->is_limited && uv->running_reads == MAX_RUNNING_READS) {
		queue_insert_tail(&uv->waiting_reads, &w->waiting);
		return 0;
	}
	uv->running_reads += w->req->is_limited;
	return microcluster_queue_work(w->req->is_writer, uv->loop, &w->work, uvAsyncWorkCb, uvAsyncAfterWorkCb);
}

static void microcluster_finish_work(struct uvAsyncWork *w)
{
	struct uv *uv = w->uv;
	if (!w->req->is_limited) {
		return;
	}
	uv->running_reads--;
	if (!queue_empty(&uv->waiting_reads)) {
		queue *next = queue_head(&uv->waiting_reads);
		queue_remove(next);
		/* libuv rejects only work without a callback. */
		int rv = microcluster_start_work(QUEUE_DATA(next, struct uvAsyncWork, waiting));
		dqlite_assert(rv == 0);
	}
}
