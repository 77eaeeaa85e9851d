/*
 * Tests the patch change-after-commit on libdqlite's in-memory Raft fixture.
 *
 * FORMER, the leader of four voters, is partitioned, and takes the vote of PARTNER in an entry that only it stores.
 * LEADER wins the next election, but its entries reach only PARTNER. If LEADER now takes the vote of FORMER, then LEADER
 * and PARTNER are a majority of its configuration, while FORMER and BYSTANDER are a majority of the other one.
 */
#include "src/raft/log.h"
#include "test/lib/runner.h"
#include "test/raft/lib/cluster.h"

enum { FORMER, LEADER, BYSTANDER, PARTNER, VOTERS };
enum { SPARE = VOTERS, DEADLINE_MS = 30000 };

struct fixture {
	FIXTURE_CLUSTER;
	struct raft_change changes[VOTERS];
	struct raft_apply write;
	bool is_acknowledged;
};

static void *set_up(const MunitParameter params[], MUNIT_UNUSED void *user_data)
{
	struct fixture *f = munit_malloc(sizeof *f);
	SETUP_CLUSTER(VOTERS + 1);
	return f;
}

static void tear_down(void *data)
{
	struct fixture *f = data;
	TEAR_DOWN_CLUSTER;
	free(f);
}

/* Lets messages pass only between the servers whose bits are equal in `side`. */
static void partition(struct fixture *f, unsigned side)
{
	for (unsigned from = 0; from < CLUSTER_N; from++) {
		for (unsigned to = 0; to < CLUSTER_N; to++) {
			if (from == to) {
				continue;
			}
			if ((side >> from & 1) == (side >> to & 1)) {
				CLUSTER_DESATURATE(from, to);
			} else {
				CLUSTER_SATURATE(from, to);
			}
		}
	}
}

static int take_vote(struct fixture *f, const MunitParameter params[], unsigned leader, unsigned voter)
{
	struct raft *r = CLUSTER_RAFT(leader);
	return strcmp(munit_parameters_get(params, "change"), "remove") == 0
		   ? raft_remove(r, &f->changes[leader], voter + 1, NULL)
		   : raft_assign(r, &f->changes[leader], voter + 1, RAFT_SPARE, NULL);
}

static void on_applied(struct raft_apply *write, int status)
{
	((struct fixture *)write->data)->is_acknowledged = status == 0;
}

/* Returns right after the election, before the leader has committed anything. */
static void start_with_leader(struct fixture *f, unsigned voters)
{
	CLUSTER_BOOTSTRAP_N_VOTING(voters);
	CLUSTER_START;
	CLUSTER_STEP_UNTIL_STATE_IS(FORMER, RAFT_LEADER, DEADLINE_MS);
}

static char *changes[] = { "remove", "demote", NULL };
static MunitParameterEnum each_change[] = { { "change", changes }, { NULL, NULL } };

SUITE(change_after_commit)

TEST(change_after_commit, loses_no_acknowledged_entry, set_up, tear_down, 0, each_change)
{
	struct fixture *f = data;
	start_with_leader(f, VOTERS);
	CLUSTER_STEP_UNTIL_APPLIED(BYSTANDER, 2, DEADLINE_MS);
	partition(f, 1 << FORMER);
	munit_assert_int(take_vote(f, params, FORMER, PARTNER), ==, 0);
	CLUSTER_STEP_UNTIL_STATE_IS(LEADER, RAFT_LEADER, DEADLINE_MS);
	partition(f, 1 << LEADER | 1 << PARTNER);

	take_vote(f, params, LEADER, FORMER);
	f->write.data = f;
	CLUSTER_APPLY_ADD_X(LEADER, &f->write, 1, on_applied);

	CLUSTER_STEP_UNTIL_APPLIED(FORMER, 4, DEADLINE_MS);
	munit_assert_int(CLUSTER_STATE(FORMER), ==, RAFT_LEADER);
	munit_assert_int(FsmGetX(CLUSTER_FSM(FORMER)), ==, f->is_acknowledged ? 1 : 0);
	return MUNIT_OK;
}

TEST(change_after_commit, rejects_each_change_until_the_first_commit, set_up, tear_down, 0, NULL)
{
	struct fixture *f = data;
	struct raft *r = CLUSTER_RAFT(FORMER);
	struct raft_change *change = &f->changes[FORMER];
	start_with_leader(f, VOTERS);

	munit_assert_int(raft_add(r, change, 9, "9", NULL), ==, RAFT_CANTCHANGE);
	munit_assert_int(raft_remove(r, change, PARTNER + 1, NULL), ==, RAFT_CANTCHANGE);
	munit_assert_int(raft_assign(r, change, PARTNER + 1, RAFT_SPARE, NULL), ==, RAFT_CANTCHANGE);
	/* No catch-up begins, so its end cannot append a configuration either. */
	munit_assert_int(raft_assign(r, change, SPARE + 1, RAFT_VOTER, NULL), ==, RAFT_CANTCHANGE);

	CLUSTER_STEP_UNTIL_APPLIED(FORMER, 2, DEADLINE_MS);
	munit_assert_int(raft_assign(r, change, SPARE + 1, RAFT_VOTER, NULL), ==, 0);
	CLUSTER_STEP_UNTIL_APPLIED(SPARE, 3, DEADLINE_MS);
	return MUNIT_OK;
}

TEST(change_after_commit, accepts_a_change_if_a_snapshot_has_replaced_the_entry, set_up, tear_down, 0, NULL)
{
	struct fixture *f = data;
	struct raft *r = CLUSTER_RAFT(FORMER);
	raft_set_snapshot_threshold(r, 1);
	raft_set_snapshot_trailing(r, 0);
	start_with_leader(f, VOTERS);
	CLUSTER_STEP_UNTIL_APPLIED(PARTNER, 2, DEADLINE_MS);
	CLUSTER_STEP_UNTIL_ELAPSED(500);
	munit_assert_null(logGet(r->log, r->commit_index));

	munit_assert_int(raft_remove(r, &f->changes[FORMER], SPARE + 1, NULL), ==, 0);
	return MUNIT_OK;
}

TEST(change_after_commit, accepts_a_change_of_the_only_voter_which_appends_no_entry, set_up, tear_down, 0, NULL)
{
	struct fixture *f = data;
	CLUSTER_BOOTSTRAP_N_VOTING(1);
	CLUSTER_SET_TERM(FORMER, 5);
	CLUSTER_START;

	munit_assert_int(raft_assign(CLUSTER_RAFT(FORMER), &f->changes[FORMER], SPARE + 1, RAFT_VOTER, NULL), ==, 0);
	CLUSTER_STEP_UNTIL_APPLIED(SPARE, 2, DEADLINE_MS);
	return MUNIT_OK;
}
