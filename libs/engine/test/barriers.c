/*
 * Tests the patch barrier-queue on real files. A snapshot and a truncation each run behind a barrier. The tests hold a
 * barrier for as long as a slow disk would, so that they choose what happens meanwhile.
 */
#include "src/raft/uv.h"
#include "test/lib/runner.h"
#include "test/raft/lib/uv.h"

enum { MAX_REQUESTS = 1000, ENTRY_BYTES = 1024, SEGMENT_BYTES = 4096, DEADLINE_MS = 30000 };

struct barrier {
	struct UvBarrierReq request;
	unsigned earlier_appends;
};

struct fixture {
	FIXTURE_UV_DEPS;
	FIXTURE_UV;
	struct uv *uv;
	/* Wakes an idle loop, so that a wait can reach its deadline. */
	uv_timer_t timer;
	uint64_t payload[ENTRY_BYTES / sizeof(uint64_t)];
	struct raft_entry entries[MAX_REQUESTS];
	struct raft_io_append appends[MAX_REQUESTS];
	struct barrier barriers[MAX_REQUESTS];
	unsigned appended, stored;
	unsigned requested, started, released, canceled;
};

#define RUN_UNTIL(CONDITION)                                                         \
	for (uint64_t deadline = uv_now(&f->loop) + DEADLINE_MS; !(CONDITION);) {    \
		munit_assert_uint64(uv_now(&f->loop), <, deadline);                  \
		uv_run(&f->loop, UV_RUN_ONCE);                                       \
	}

static void wake(uv_timer_t *timer)
{
	(void)timer;
}

static void *set_up(const MunitParameter params[], void *user_data)
{
	struct fixture *f = munit_malloc(sizeof *f);
	SETUP_UV_DEPS;
	SETUP_UV;
	raft_uv_set_block_size(&f->io, SEGMENT_BYTES);
	raft_uv_set_segment_size(&f->io, SEGMENT_BYTES);
	f->uv = f->io.impl;
	uv_timer_init(&f->loop, &f->timer);
	uv_timer_start(&f->timer, wake, 1, 1);
	return f;
}

static void close_log(struct fixture *f)
{
	bool is_closed = false;
	f->io.data = &is_closed;
	f->io.close(&f->io, uvCloseCb);
	RUN_UNTIL(is_closed);
	raft_uv_close(&f->io);
}

/* Fails if memory has leaked. */
static void tear_down(void *data)
{
	struct fixture *f = data;
	uv_close((uv_handle_t *)&f->timer, NULL);
	TEAR_DOWN_UV_DEPS;
	free(f);
}

static void on_stored(struct raft_io_append *request, int status)
{
	struct fixture *f = request->data;
	if (status == RAFT_CANCELED) {
		return;
	}
	munit_assert_int(status, ==, 0);
	f->stored++;
	for (unsigned i = f->released; i < f->requested && !f->uv->closing; i++) {
		munit_assert_false(f->barriers[i].request.blocking && f->stored > f->barriers[i].earlier_appends);
	}
}

static void append(struct fixture *f)
{
	unsigned i = f->appended++;
	f->entries[i] = (struct raft_entry){ .term = 1, .type = RAFT_COMMAND, .buf = { f->payload, ENTRY_BYTES } };
	f->appends[i].data = f;
	munit_assert_int(f->io.append(&f->io, &f->appends[i], &f->entries[i], 1, on_stored), ==, 0);
}

/* Barriers start in order and one at a time, when all earlier entries are in closed segments. */
static void on_started(struct UvBarrierReq *request)
{
	struct fixture *f = request->data;
	if (f->uv->closing) {
		f->canceled++;
		return;
	}
	munit_assert_uint(f->started, ==, f->released);
	struct barrier *next = &f->barriers[f->started++];
	munit_assert_ptr_equal(request, &next->request);
	munit_assert_uint(f->stored, >=, next->earlier_appends);
	munit_assert_null(f->uv->finalize_work.data);
}

static void request_barrier(struct fixture *f, bool is_blocking)
{
	struct barrier *barrier = &f->barriers[f->requested++];
	*barrier = (struct barrier){ { .blocking = is_blocking, .data = f, .cb = on_started }, f->appended };
	munit_assert_int(UvBarrier(f->uv, f->uv->append_next_index, &barrier->request), ==, 0);
}

static void release_barrier(struct fixture *f)
{
	if (f->released < f->started) {
		f->released++;
		UvUnblock(f->uv);
	}
}

static void drain(struct fixture *f)
{
	while (f->released < f->requested) {
		RUN_UNTIL(f->started > f->released);
		release_barrier(f);
	}
	RUN_UNTIL(f->stored == f->appended);
}

static void take_random_steps(struct fixture *f, unsigned count)
{
	for (unsigned step = 0; step < count; step++) {
		int choice = munit_rand_int_range(0, 9);
		if (choice < 2) {
			append(f);
		} else if (choice == 2) {
			request_barrier(f, munit_rand_int_range(0, 1));
		} else if (choice == 3) {
			release_barrier(f);
		} else if (choice == 4) {
			microcluster_end_segment(&f->io);
		} else {
			uv_run(&f->loop, UV_RUN_ONCE);
		}
	}
}

/* Stores entry 1, begins a snapshot, and appends the entries 2 and 3 to a new segment. */
static void append_during_snapshot(struct fixture *f)
{
	append(f);
	request_barrier(f, false);
	RUN_UNTIL(f->started == 1);
	append(f);
	RUN_UNTIL(f->stored == 2);
	append(f);
}

static void truncate_log(struct fixture *f, raft_index index)
{
	munit_assert_int(f->io.truncate(&f->io, raft_malloc(sizeof(struct raft_io_truncate)), index), ==, 0);
}

SUITE(barriers)

TEST(barriers, replace_entries_during_snapshot, set_up, tear_down, 0, NULL)
{
	struct fixture *f = data;
	append_during_snapshot(f);
	RUN_UNTIL(f->stored == 3);

	truncate_log(f, 2);
	append(f);
	drain(f);

	close_log(f);
	munit_assert_true(DirHasFile(f->dir, "0000000000000002-0000000000000002"));
	munit_assert_false(DirHasFile(f->dir, "0000000000000002-0000000000000003"));
	return MUNIT_OK;
}

TEST(barriers, keep_a_barrier_whose_segment_closes_after_a_write, set_up, tear_down, 0, NULL)
{
	struct fixture *f = data;
	append_during_snapshot(f);

	request_barrier(f, true);
	RUN_UNTIL(f->stored == 3);

	drain(f);
	close_log(f);
	return MUNIT_OK;
}

TEST(barriers, wait_for_the_snapshot_when_a_segment_closes, set_up, tear_down, 0, NULL)
{
	struct fixture *f = data;
	append_during_snapshot(f);
	microcluster_end_segment(&f->io);
	RUN_UNTIL(f->stored == 3);
	munit_assert_not_null(f->uv->finalize_work.data);

	request_barrier(f, true);
	RUN_UNTIL(f->uv->finalize_work.data == NULL);

	munit_assert_uint(f->started, ==, 1);
	drain(f);
	close_log(f);
	return MUNIT_OK;
}

TEST(barriers, run_in_order_among_random_appends, set_up, tear_down, 0, NULL)
{
	struct fixture *f = data;
	munit_rand_seed(1);
	for (unsigned round = 0; round < 100; round++) {
		take_random_steps(f, 30);
		drain(f);
	}
	close_log(f);
	return MUNIT_OK;
}

TEST(barriers, cancel_the_waiting_ones_at_close, set_up, tear_down, 0, NULL)
{
	struct fixture *f = data;
	append_during_snapshot(f);
	RUN_UNTIL(f->stored == 3);
	request_barrier(f, true);
	append(f);
	request_barrier(f, true);

	close_log(f);

	munit_assert_uint(f->canceled, ==, 2);
	return MUNIT_OK;
}
