/*
 * Tests the rules that make short requests safe (docs/internals/replication.md), on libdqlite's in-memory Raft fixture.
 *
 * All servers have the entries 1 and 2. STALE also has the uncommitted entries 3 to 5 of a former leader, where the
 * others have another entry 3. LEADER then wins an election, and appends entry 4.
 */
#include "src/raft/log.h"
#include "src/raft/progress.h"
#include "test/lib/runner.h"
#include "test/raft/lib/cluster.h"

enum { LEADER, STALE, CURRENT };
enum { LAST_COMMON_INDEX = 2, LAST_INDEX = 4, DEADLINE_MS = 10000 };

struct fixture {
	FIXTURE_CLUSTER;
};

/* Whether STALE behaves like a build without flow control. */
static bool has_other_build;

bool microcluster_has_flow_control(const struct raft *r)
{
	return r->id != STALE + 1 || !has_other_build;
}

static void assert_same_entry(struct raft *one, struct raft *other, raft_index index)
{
	if (index > 0) {
		munit_assert_uint64(logTermOf(one->log, index), ==, logTermOf(other->log, index));
	}
}

/* Runs after each step. The leader counts, and STALE commits, only entries that both have. */
static void check_safety(struct raft_fixture *cluster, struct raft_fixture_event *event)
{
	(void)event;
	struct raft *leader = raft_fixture_get(cluster, LEADER), *stale = raft_fixture_get(cluster, STALE);
	assert_same_entry(leader, stale, stale->commit_index);
	if (leader->state == RAFT_LEADER) {
		assert_same_entry(leader, stale, leader->leader_state.progress[STALE].match_index);
	}
}

static void add_entry(struct fixture *f, unsigned server, raft_term term)
{
	struct raft_entry entry = { .term = term, .type = RAFT_COMMAND };
	FsmEncodeAddX(1, &entry.buf);
	CLUSTER_ADD_ENTRY(server, &entry);
}

static void *set_up(const MunitParameter params[], MUNIT_UNUSED void *user_data)
{
	struct fixture *f = munit_malloc(sizeof *f);
	has_other_build = false;
	SETUP_CLUSTER(3);
	CLUSTER_BOOTSTRAP;
	for (unsigned server = 0; server < CLUSTER_N; server++) {
		CLUSTER_SET_TERM(server, 3);
		add_entry(f, server, 1);
		add_entry(f, server, server == STALE ? 2 : 3);
	}
	add_entry(f, STALE, 2);
	add_entry(f, STALE, 2);
	CLUSTER_START;
	raft_fixture_hook(&f->cluster, check_safety);
	return f;
}

static void tear_down(void *data)
{
	struct fixture *f = data;
	TEAR_DOWN_CLUSTER;
	free(f);
}

/* The leader can then commit nothing without STALE. */
static void elect_with_stale(struct fixture *f)
{
	CLUSTER_KILL(CURRENT);
	CLUSTER_ELECT(LEADER);
}

/* Whether the leader has sent STALE a request that ends at their last common entry. */
static bool probes_common_entry(struct raft_fixture *cluster, MUNIT_UNUSED void *arg)
{
	return raft_fixture_get(cluster, LEADER)->leader_state.progress[STALE].next_index == LAST_COMMON_INDEX + 1;
}

SUITE(partial_requests)

TEST(partial_requests, are_acknowledged_only_up_to_their_last_entry, set_up, tear_down, 0, NULL)
{
	struct fixture *f = data;
	elect_with_stale(f);

	CLUSTER_STEP_UNTIL_APPLIED(STALE, LAST_INDEX, DEADLINE_MS);
	return MUNIT_OK;
}

TEST(partial_requests, are_not_sent_to_another_build, set_up, tear_down, 0, NULL)
{
	struct fixture *f = data;
	has_other_build = true;
	elect_with_stale(f);

	CLUSTER_STEP_UNTIL_APPLIED(STALE, LAST_INDEX, DEADLINE_MS);
	return MUNIT_OK;
}

TEST(partial_requests, commit_no_entry_of_a_former_leader, set_up, tear_down, 0, NULL)
{
	struct fixture *f = data;
	CLUSTER_SATURATE_BOTHWAYS(LEADER, STALE);
	CLUSTER_ELECT(LEADER);
	CLUSTER_STEP_UNTIL_APPLIED(LEADER, LAST_INDEX, DEADLINE_MS);

	CLUSTER_DESATURATE_BOTHWAYS(LEADER, STALE);

	CLUSTER_STEP_UNTIL_APPLIED(STALE, LAST_INDEX, DEADLINE_MS);
	return MUNIT_OK;
}

TEST(partial_requests, end_the_term_if_another_build_responds, set_up, tear_down, 0, NULL)
{
	struct fixture *f = data;
	elect_with_stale(f);
	CLUSTER_STEP_UNTIL(probes_common_entry, NULL, DEADLINE_MS);

	has_other_build = true;

	CLUSTER_STEP_UNTIL_STATE_IS(LEADER, RAFT_FOLLOWER, DEADLINE_MS);
	CLUSTER_STEP_UNTIL_APPLIED(STALE, LAST_INDEX, DEADLINE_MS);
	return MUNIT_OK;
}
