/* Responds to an OPEN request for the node's own copy. Included by gateway.c. */
static int handle_open_local(struct gateway *g, struct handle *req, const char *name)
{
	struct response_db response = { 0 };
	if (microcluster_open_local(g, name)) {
		SUCCESS_V0(db, DB);
	} else {
		failure(req, SQLITE_CANTOPEN, "no local copy");
	}
	return 0;
}
