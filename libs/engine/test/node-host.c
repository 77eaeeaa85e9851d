/*
 * Usage: node-host ID ADDRESS DIRECTORY
 *
 * Runs one node until its standard input ends. The product loads the engine with RTLD_DEEPBIND, which the sanitizers
 * do not support.
 */
#include <err.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "include/dqlite.h"

/* Low, so that a short test takes snapshots and sends them to restarted nodes. */
#define SNAPSHOT_INTERVAL 64
#define NETWORK_LATENCY_MS 100
#define MIB (1ULL << 20)

void microcluster_set_memory(dqlite_node *node, uint64_t usable, uint64_t allocatable);
void microcluster_scale_snapshots(dqlite_node *node, double scale);

#ifdef __SANITIZE_THREAD__
#include <pthread.h>
#include <threads.h>

/* TSan does not intercept the mutexes of C11. In glibc they are POSIX mutexes, which it does intercept. */
int mtx_lock(mtx_t *mutex)
{
	return pthread_mutex_lock((pthread_mutex_t *)mutex) == 0 ? thrd_success : thrd_error;
}

int mtx_unlock(mtx_t *mutex)
{
	return pthread_mutex_unlock((pthread_mutex_t *)mutex) == 0 ? thrd_success : thrd_error;
}

void mtx_destroy(mtx_t *mutex)
{
	pthread_mutex_destroy((pthread_mutex_t *)mutex);
}
#endif

int main(int argc, char **argv)
{
	if (argc != 4) {
		errx(2, "Pass an ID, an address and a directory");
	}
	signal(SIGPIPE, SIG_IGN);

	dqlite_node *node;
	dqlite_node_id id = strtoull(argv[1], NULL, 10);
	if (dqlite_node_create(id, argv[2], argv[3], &node)) {
		errx(1, "Cannot create the node: %s", dqlite_node_errmsg(node));
	}
	/* Node 2 uses our snapshot policy, with an interval of at most 65 entries. */
	microcluster_scale_snapshots(node, id == 2 ? 0.001 : 0);
	if (dqlite_node_set_bind_address(node, argv[2]) ||
	    dqlite_node_set_network_latency_ms(node, NETWORK_LATENCY_MS) ||
	    dqlite_node_set_snapshot_params(node, SNAPSHOT_INTERVAL, SNAPSHOT_INTERVAL) ||
	    dqlite_node_start(node)) {
		errx(1, "Cannot start the node: %s", dqlite_node_errmsg(node));
	}
	puts("ready");
	fflush(stdout);

	/* Node 3 is briefly short of memory in every second, so that it trims its log and the leader rejects writes. */
	struct pollfd input = { .fd = 0, .events = POLLIN };
	for (unsigned step = 1; poll(&input, 1, 200) <= 0; step++) {
		microcluster_set_memory(node, id == 3 && step % 5 == 0 ? MIB : 4096 * MIB, 4096 * MIB);
	}
	if (dqlite_node_stop(node)) {
		errx(1, "Cannot stop the node: %s", dqlite_node_errmsg(node));
	}
	dqlite_node_destroy(node);
	return 0;
}
