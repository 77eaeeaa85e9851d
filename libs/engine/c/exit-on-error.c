/*
 * After a failed write, the node's memory no longer describes its files, and the kernel may have dropped the data. Only
 * a restart, which reads the files again, makes them agree.
 */
#include <stdio.h>
#include <sysexits.h>
#include <unistd.h>

#include "../src/raft.h"

static bool is_supervised;

/* Declares that a supervisor restarts this process. Call it before a node starts. */
MICROCLUSTER_EXPORT void microcluster_enable_exit_on_error(void)
{
	is_supervised = true;
}

/* Ends the process if `status` is an error. The supervisor recognizes the exit code. Runs on any thread. */
void microcluster_exit_on_error(const char *action, int status)
{
	if (is_supervised && status != 0 && status != RAFT_CANCELED) {
		fprintf(stderr, "failed to %s: %s\n", action, raft_strerror(status));
		_exit(status == RAFT_IOERR || status == RAFT_NOSPACE ? EX_IOERR : EX_SOFTWARE);
	}
}
