/* Lets the only voter begin a term when it elects itself, as a candidate among several voters does. */
#include "../src/raft.h"

int microcluster_begin_term(struct raft *r)
{
	if (r->storage == NULL) {
		return 0;
	}
	int rv = r->io->set_term(r->io, r->current_term + 1);
	if (rv == 0) {
		r->current_term++;
		r->voted_for = 0;
		rv = r->io->set_vote(r->io, r->id);
	}
	/* A node without peers must also start if its disk is full. */
	if (rv != 0 && r->configuration.n > 1) {
		return rv;
	}
	r->voted_for = r->id;
	return 0;
}
