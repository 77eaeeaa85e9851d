/* The state of a connection's current chain. See request-chains.c. */
#ifndef MICROCLUSTER_REQUEST_CHAINS_H_
#define MICROCLUSTER_REQUEST_CHAINS_H_

#include "../src/tuple.h"

struct conn;

struct microcluster_chain {
	bool has_failed;
	uint64_t changed_rows;
	/* The other fields describe the current request. `flags` is 0 unless it is a member that runs. */
	uint16_t flags;
	uint64_t expected_count;
	uint32_t expected_columns;
	/* These point into the request's buffer, which stays unchanged until the last response. */
	struct cursor expected_bytes;
	struct tuple_decoder expected_values;
};

/* Call it before a request is handled. Returns false if it has responded instead. */
bool microcluster_chain_admits(struct conn *c, handle_cb respond);
/* Call it with each response, while the write buffer holds only its header and its body. */
void microcluster_chain_observe(struct conn *c, uint8_t type);

#endif
