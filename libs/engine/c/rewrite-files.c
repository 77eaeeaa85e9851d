/* Replaces the files of a running node with what it has in memory (docs/internals/storage.md). */
#include <stdatomic.h>

#include "../src/raft/configuration.h"
#include "../src/raft/log.h"
#include "../src/raft/progress.h"
#include "../src/server.h"

/* The node begins once it has applied an entry after its last snapshot. Runs on any thread. */
MICROCLUSTER_EXPORT void microcluster_rewrite_files(dqlite_node *node)
{
	node->raft.storage->rewrite.is_requested = true;
}

/* The index of the last snapshot that the node could not read for a follower, or 0. Runs on any thread. */
MICROCLUSTER_EXPORT uint64_t microcluster_unreadable_snapshot(dqlite_node *node)
{
	return node->raft.storage->rewrite.unreadable_index;
}

/* Makes the next snapshot replace all older files, as after a compaction. No snapshot may be in progress. */
void microcluster_begin_rewrite(struct raft *r)
{
	struct microcluster_storage *s = r->storage;
	if (!atomic_exchange(&s->rewrite.is_requested, false) || s->log.compaction_end != 0) {
		return;
	}
	microcluster_end_segment(r->io);
	s->log.compaction_end = logLastIndex(r->log);
	/* The two metadata files are written alternately. */
	for (int i = 0; i < 2; i++) {
		microcluster_exit_on_error("store the vote", r->io->set_vote(r->io, r->voted_for));
	}
}

/* Called when the snapshot for `follower` could not be read. The leader tries again with its next heartbeat. */
void microcluster_replace_snapshot(struct raft *r, uint64_t follower, int status)
{
	unsigned i = configurationIndexOf(&r->configuration, follower);
	if (r->storage == NULL || r->state != RAFT_LEADER || i == r->configuration.n || status == RAFT_NOMEM ||
	    progressState(r, i) != PROGRESS__SNAPSHOT) {
		return;
	}
	/* Otherwise a newer snapshot may just have deleted the file. */
	if (r->snapshot.pending.term == 0 && r->leader_state.progress[i].snapshot_index == logSnapshotIndex(r->log)) {
		r->storage->rewrite.unreadable_index = logSnapshotIndex(r->log);
		r->storage->rewrite.is_requested = true;
	}
	progressAbortSnapshot(r, i);
}
