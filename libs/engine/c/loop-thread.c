/*
 * Runs the statements of the write lock's holder on the event loop's thread.
 *
 * libdqlite passes every statement to a worker thread and back, which takes longer than most statements do. Writers
 * run one at a time, so that delay limits the write throughput of the cluster.
 *
 * A statement must not block Raft, and its duration cannot be predicted. It therefore runs between two iterations of
 * the loop, and if it takes longer than a tick or two, a backup thread runs the loop until the statement has finished.
 * To libdqlite this looks like a statement on a worker thread. Only one thread is in the loop at a time.
 */
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "../src/utils.h"

#define TICK_NS 1000000

struct runner {
	uv_loop_t *loop;
	/* The statement that runs after this iteration of the loop, or NULL. */
	uv_work_t *next;
	bool is_in_loop;

	uv_thread_t backup;
	/* Makes the backup thread leave the loop. */
	uv_async_t recall;

	/* Guards the fields below. */
	uv_mutex_t mutex;
	uv_cond_t changed;
	/* The number of statements that have started. */
	uint64_t statements;
	bool is_in_statement;
	bool is_finished;
	enum { BACKUP_ASLEEP, BACKUP_WATCHING, BACKUP_IN_LOOP } backup_state;
};

/* Set only on the loop's own thread. Statements that start on the backup thread go to the workers. */
static _Thread_local struct runner *current;

static void leave_loop(uv_async_t *recall)
{
	uv_stop(recall->loop);
}

/* Called with the mutex locked. Returns when the loop's own thread has finished its statement. */
static void run_loop_as_backup(struct runner *r)
{
	r->backup_state = BACKUP_IN_LOOP;
	uv_mutex_unlock(&r->mutex);
	uv_ref((uv_handle_t *)&r->recall);
	uv_run(r->loop, UV_RUN_DEFAULT);
	uv_unref((uv_handle_t *)&r->recall);
	uv_mutex_lock(&r->mutex);
	r->backup_state = BACKUP_WATCHING;
	uv_cond_signal(&r->changed);
}

/* Polls while statements are frequent, because a wake-up per statement would cost as much as a worker thread. */
static void watch_statements(void *argument)
{
	struct runner *r = argument;
	uv_mutex_lock(&r->mutex);
	while (!r->is_finished) {
		if (r->backup_state == BACKUP_ASLEEP) {
			uv_cond_wait(&r->changed, &r->mutex);
			continue;
		}
		uint64_t before = r->statements;
		uv_cond_timedwait(&r->changed, &r->mutex, TICK_NS);
		if (r->statements != before) {
			continue;
		}
		if (r->is_in_statement) {
			run_loop_as_backup(r);
		} else {
			r->backup_state = BACKUP_ASLEEP;
		}
	}
	uv_mutex_unlock(&r->mutex);
}

static void run_next_statement(struct runner *r)
{
	uv_work_t *work = r->next;
	r->next = NULL;

	uv_mutex_lock(&r->mutex);
	r->statements++;
	r->is_in_statement = true;
	if (r->backup_state == BACKUP_ASLEEP) {
		r->backup_state = BACKUP_WATCHING;
		uv_cond_signal(&r->changed);
	}
	uv_mutex_unlock(&r->mutex);

	work->work_cb(work);

	uv_mutex_lock(&r->mutex);
	r->is_in_statement = false;
	if (r->backup_state == BACKUP_IN_LOOP) {
		uv_async_send(&r->recall);
	}
	while (r->backup_state == BACKUP_IN_LOOP) {
		uv_cond_wait(&r->changed, &r->mutex);
	}
	uv_mutex_unlock(&r->mutex);

	uv_update_time(r->loop);
	work->after_work_cb(work, 0);
}

/* Replaces uv_run(loop, UV_RUN_DEFAULT). */
int microcluster_run_loop(uv_loop_t *loop)
{
	const char *setting = getenv("MICROCLUSTER_ENGINE_LOOP_THREAD");
	if (setting != NULL && strcmp(setting, "off") == 0) {
		return uv_run(loop, UV_RUN_DEFAULT);
	}

	struct runner r = { .loop = loop, .backup_state = BACKUP_ASLEEP };
	int rv = uv_mutex_init(&r.mutex) || uv_cond_init(&r.changed) ||
		 uv_async_init(loop, &r.recall, leave_loop) ||
		 uv_thread_create(&r.backup, watch_statements, &r);
	POST(rv == 0);
	uv_unref((uv_handle_t *)&r.recall);

	current = &r;
	do {
		/* The loop gets an iteration between any two statements, even those of one request. */
		r.is_in_loop = true;
		uv_run(loop, r.next == NULL ? UV_RUN_DEFAULT : UV_RUN_NOWAIT);
		r.is_in_loop = false;
		if (r.next != NULL) {
			run_next_statement(&r);
		}
	} while (r.next != NULL || uv_loop_alive(loop));
	current = NULL;

	uv_mutex_lock(&r.mutex);
	r.is_finished = true;
	uv_cond_signal(&r.changed);
	uv_mutex_unlock(&r.mutex);
	uv_thread_join(&r.backup);
	uv_cond_destroy(&r.changed);
	uv_mutex_destroy(&r.mutex);
	uv_close((uv_handle_t *)&r.recall, NULL);
	return uv_run(loop, UV_RUN_DEFAULT);
}

/* Replaces uv_queue_work(). Readers stay on the worker threads, where they run in parallel. */
int microcluster_queue_work(int is_writer,
			    uv_loop_t *loop,
			    uv_work_t *work,
			    uv_work_cb run,
			    uv_after_work_cb done)
{
	struct runner *r = current;
	if (!is_writer || r == NULL || r->next != NULL) {
		return uv_queue_work(loop, work, run, done);
	}
	work->work_cb = run;
	work->after_work_cb = done;
	r->next = work;
	if (r->is_in_loop) {
		uv_stop(loop);
	}
	return 0;
}
