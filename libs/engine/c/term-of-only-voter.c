/* Lets the only voter begin a term when it elects itself, as a candidate among several voters does. */
#include "../src/raft.h"

int microcluster_begin_term(struct raft *r)
{
	if (r->storage == NULL) {
		return 0;
	}
	/* A node that has only its bootstrap entry has never had a peer to which it could send another one. */
	bool is_new = r->configuration.n == 1 && raft_last_index(r) == 1;
	raft_term term = r->current_term + (is_new ? 0 : 1);
	/* It still writes both metadata files, so that a later term needs no new disk space. */
	int rv = r->io->set_term(r->io, term);
	if (rv == 0) {
		r->current_term = term;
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
