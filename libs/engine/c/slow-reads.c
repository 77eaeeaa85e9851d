/*
 * Lets only as many slow reads run at a time as the machine has cores. They take turns of a few milliseconds, and a read that
 * ends before its first check never waits.
 *
 * The scheduler treats all threads alike, so 32 reads on two cores would leave Raft and the clients' connections a twentieth
 * of a core. A lower scheduling priority cannot replace this, because a thread cannot return from it without privileges.
 *
 * All functions run on the thread of the read.
 */
#include <sched.h>
#include <uv.h>

#include "../src/utils.h"

/* After this long, a read runs for one turn anyway. The others may be inside a function that makes no checks. */
#define MAX_WAIT_NS (500 * 1000 * 1000)

struct reader {
	bool is_limited;
	bool has_core; /* Guarded by the mutex while the reader is in the queue. */
	queue queue;
	uv_cond_t granted;
};

static uv_once_t once = UV_ONCE_INIT;
static uv_mutex_t mutex;
static int free_cores;
static queue waiting;
static _Thread_local struct reader current;

static void init(void)
{
	cpu_set_t cores;
	free_cores = sched_getaffinity(0, sizeof cores, &cores) == 0 ? CPU_COUNT(&cores) : CPU_SETSIZE;
	queue_init(&waiting);
	int rv = uv_mutex_init(&mutex);
	POST(rv == 0);
}

/* The caller holds the mutex. */
static void release_core(void)
{
	if (!current.has_core) {
		return;
	}
	current.has_core = false;
	if (queue_empty(&waiting)) {
		free_cores++;
		return;
	}
	struct reader *next = QUEUE_DATA(queue_head(&waiting), struct reader, queue);
	queue_remove(&next->queue);
	next->has_core = true;
	uv_cond_signal(&next->granted);
}

/* The caller holds the mutex. */
static void acquire_core(void)
{
	if (free_cores > 0) {
		free_cores--;
		current.has_core = true;
		return;
	}
	int rv = uv_cond_init(&current.granted);
	POST(rv == 0);
	queue_insert_tail(&waiting, &current.queue);
	while (!current.has_core && rv == 0) {
		rv = uv_cond_timedwait(&current.granted, &mutex, MAX_WAIT_NS);
	}
	if (!current.has_core) {
		queue_remove(&current.queue);
	}
	uv_cond_destroy(&current.granted);
}

void microcluster_begin_work(bool is_limited)
{
	current.is_limited = is_limited;
}

/* Called every few milliseconds of a statement. */
void microcluster_take_turn(void)
{
	if (current.is_limited) {
		uv_once(&once, init);
		uv_mutex_lock(&mutex);
		release_core();
		acquire_core();
		uv_mutex_unlock(&mutex);
	}
}

void microcluster_end_work(void)
{
	current.is_limited = false;
	if (current.has_core) {
		uv_mutex_lock(&mutex);
		release_core();
		uv_mutex_unlock(&mutex);
	}
}
