/*
 * A client sends the statements of a sequence without waiting for their responses. It marks them as a chain, so that none
 * runs after one has failed or missed its expectation (docs/internals/dqlite-protocol.md, "Request chains").
 *
 * The expectations are compared with the encoded responses, which are all that the client sees. All functions run on the
 * loop thread.
 */
#include <string.h>

#include "../src/conn.h"
#include "../src/protocol.h"
#include "../src/response.h"

/* In the last field of a request's header. */
enum {
	FIRST = 1,
	UNLESS_FAILED = 2,
	IF_FAILED = 4,
	ADDS_TO_COUNT = 8,
	COUNTS_RESULT_ROWS = 16,
	EXPECTS_COUNT = 32,
	EXPECTS_ROWS = 64,
};
enum { SKIPPED = 1100, WORD = 8 };
/* A JavaScript client decodes larger integers to another type than floats. */
#define MAX_SAFE_INTEGER ((INT64_C(1) << 53) - 1)

/* Moves the last `size` bytes of `body` to `tail`. */
static bool cut_tail(struct cursor *body, uint64_t size, struct cursor *tail)
{
	if (size > body->cap || size % WORD != 0) {
		return false;
	}
	body->cap -= size;
	*tail = (struct cursor){ .p = body->p + body->cap, .cap = size };
	return true;
}

/* Removes the expectations from the end of the request. Returns false if they are malformed. */
static bool take_expectations(struct microcluster_chain *chain, uint16_t flags, struct cursor *body)
{
	struct cursor word;
	uint32_t size;
	if ((flags & EXPECTS_COUNT) && !(cut_tail(body, WORD, &word) && uint64__decode(&word, &chain->expected_count) == 0)) {
		return false;
	}
	return !(flags & EXPECTS_ROWS) ||
	       (cut_tail(body, WORD, &word) && uint32__decode(&word, &size) == 0 &&
		uint32__decode(&word, &chain->expected_columns) == 0 && cut_tail(body, size, &chain->expected_bytes) &&
		tuple_decoder__init(&chain->expected_values, 0, TUPLE__PARAMS32, &chain->expected_bytes) == 0);
}

static bool reject(struct conn *c, handle_cb respond, int code, const char *message)
{
	struct response_failure failure = { .code = (uint64_t)code, .message = message };
	/* The buffer has at least a page. */
	char *cursor = buffer__advance(&c->write, response_failure__sizeof(&failure));
	response_failure__encode(&failure, &cursor);
	respond(&c->handle, code, DQLITE_RESPONSE_FAILURE, 0);
	return false;
}

bool microcluster_chain_admits(struct conn *c, handle_cb respond)
{
	struct microcluster_chain *chain = &c->chain;
	uint16_t flags = c->request.extra;
	uint8_t type = c->request.type;
	bool is_statement = type == DQLITE_REQUEST_EXEC || type == DQLITE_REQUEST_EXEC_SQL ||
			    type == DQLITE_REQUEST_QUERY || type == DQLITE_REQUEST_QUERY_SQL;
	chain->flags = 0;
	if (!is_statement || flags == 0) {
		return true;
	}
	if (flags & FIRST) {
		chain->has_failed = false;
	}
	if (flags & (chain->has_failed ? UNLESS_FAILED : IF_FAILED)) {
		return reject(c, respond, SKIPPED, "skipped");
	}
	if (!take_expectations(chain, flags, &c->handle.cursor)) {
		chain->has_failed = true;
		return reject(c, respond, DQLITE_PARSE, "malformed expectation");
	}
	if (!(flags & ADDS_TO_COUNT)) {
		chain->changed_rows = 0;
	}
	chain->flags = flags;
	return true;
}

/* Unlike `tuple_decoder__next()`, this accepts every type of a result. */
static int decode_value(struct cursor *rows, int type, struct value *value)
{
	value->type = type;
	switch (type) {
		case SQLITE_TEXT:
		case DQLITE_ISO8601:
			return text__decode(rows, &value->text);
		case SQLITE_BLOB:
			return blob__decode(rows, &value->blob);
		case SQLITE_FLOAT:
			return real__decode(rows, &value->real);
		default:
			return int64__decode(rows, &value->integer);
	}
}

static bool is_expected(const struct value *actual, const struct value *expected)
{
	switch (expected->type) {
		case SQLITE_NULL:
			return actual->type == SQLITE_NULL || (actual->type == DQLITE_ISO8601 && actual->text[0] == '\0');
		case SQLITE_INTEGER:
			if (actual->type == SQLITE_FLOAT) {
				return expected->integer >= -MAX_SAFE_INTEGER && expected->integer <= MAX_SAFE_INTEGER &&
				       actual->real == (double)expected->integer;
			}
			return actual->type == SQLITE_INTEGER && actual->integer == expected->integer;
		case SQLITE_FLOAT:
			return actual->type == SQLITE_FLOAT && actual->real == expected->real;
		case SQLITE_TEXT:
			return actual->type == SQLITE_TEXT && strcmp(actual->text, expected->text) == 0;
		case SQLITE_BLOB:
			return actual->type == SQLITE_BLOB && actual->blob.len == expected->blob.len &&
			       memcmp(actual->blob.base, expected->blob.base, actual->blob.len) == 0;
		default:
			return false;
	}
}

static bool is_next_expected(struct microcluster_chain *chain, const struct value *actual)
{
	struct value expected;
	return tuple_decoder__remaining(&chain->expected_values) > 0 &&
	       tuple_decoder__next(&chain->expected_values, &expected) == 0 && is_expected(actual, &expected);
}

/* Counts and compares the rows of one part of a result. Returns false if they are not the expected ones. */
static bool observe_rows(struct microcluster_chain *chain, struct cursor *rows)
{
	bool compares = chain->flags & EXPECTS_ROWS;
	uint64_t columns = 0;
	struct value value;
	uint64__decode(rows, &columns);
	for (uint64_t i = 0; i < columns; i++) {
		text__decode(rows, &value.text);
	}
	/* Each type takes four bits. */
	size_t header_size = (columns + 2 * WORD - 1) / (2 * WORD) * WORD;
	while (columns > 0 && rows->cap >= header_size) {
		const uint8_t *types = (const uint8_t *)rows->p;
		rows->p += header_size;
		rows->cap -= header_size;
		for (uint64_t i = 0; i < columns; i++) {
			if (decode_value(rows, types[i / 2] >> (i % 2 * 4) & 15, &value) != 0 ||
			    (compares && (columns != chain->expected_columns || !is_next_expected(chain, &value)))) {
				return false;
			}
		}
		chain->changed_rows += (chain->flags & COUNTS_RESULT_ROWS) != 0;
	}
	return true;
}

/* Returns false if the response fails the chain. */
static bool observe(struct microcluster_chain *chain, uint8_t type, struct cursor *body)
{
	struct cursor tail;
	uint64_t last_word;
	if ((type != DQLITE_RESPONSE_RESULT && type != DQLITE_RESPONSE_ROWS) || !cut_tail(body, WORD, &tail) ||
	    uint64__decode(&tail, &last_word) != 0) {
		return false;
	}
	if (type == DQLITE_RESPONSE_RESULT) {
		chain->changed_rows += last_word;
	} else if ((chain->flags & (EXPECTS_ROWS | COUNTS_RESULT_ROWS)) && !observe_rows(chain, body)) {
		return false;
	} else if (last_word == DQLITE_RESPONSE_ROWS_PART) {
		return true;
	}
	return !((chain->flags & EXPECTS_ROWS) && tuple_decoder__remaining(&chain->expected_values) > 0) &&
	       !((chain->flags & EXPECTS_COUNT) && chain->changed_rows != chain->expected_count);
}

void microcluster_chain_observe(struct conn *c, uint8_t type)
{
	if (c->chain.flags == 0 || c->chain.has_failed) {
		return;
	}
	size_t header_size = message__sizeof(&c->response);
	struct cursor body = { .p = buffer__cursor(&c->write, header_size), .cap = buffer__offset(&c->write) - header_size };
	c->chain.has_failed = !observe(&c->chain, type, &body);
}
