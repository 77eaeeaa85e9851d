/*
 * Usage: node-host ID ADDRESS DIRECTORY
 *
 * Runs one node until its standard input ends. The product loads the engine with RTLD_DEEPBIND, which the sanitizers
 * do not support.
 */
#include <err.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "include/dqlite.h"

/* Low, so that a short test takes snapshots and sends them to restarted nodes. */
#define SNAPSHOT_INTERVAL 64
#define NETWORK_LATENCY_MS 100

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
	if (dqlite_node_create(strtoull(argv[1], NULL, 10), argv[2], argv[3], &node) ||
	    dqlite_node_set_bind_address(node, argv[2]) ||
	    dqlite_node_set_network_latency_ms(node, NETWORK_LATENCY_MS) ||
	    dqlite_node_set_snapshot_params(node, SNAPSHOT_INTERVAL, SNAPSHOT_INTERVAL) ||
	    dqlite_node_start(node)) {
		errx(1, "Cannot start the node: %s", dqlite_node_errmsg(node));
	}
	puts("ready");
	fflush(stdout);

	while (getchar() != EOF) {
	}
	if (dqlite_node_stop(node)) {
		errx(1, "Cannot stop the node: %s", dqlite_node_errmsg(node));
	}
	dqlite_node_destroy(node);
	return 0;
}
