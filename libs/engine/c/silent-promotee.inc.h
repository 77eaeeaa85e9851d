/*
 * Whether the server that is being promoted has sent nothing for a whole election timeout. Included by tick.c. Call it
 * before checkContactQuorum(), which clears the record of responses once per election timeout.
 */
static bool microcluster_is_promotee_silent(struct raft *r, raft_time now)
{
	bool has_period_ended = now - r->election_timer_start >= r->election_timeout;
	if (r->leader_state.promotee_id == 0 || !has_period_ended ||
	    r->leader_state.round_start > r->election_timer_start) {
		return false;
	}
	unsigned i = configurationIndexOf(&r->configuration, r->leader_state.promotee_id);
	return !progressGetRecentRecv(r, i) && progressState(r, i) != PROGRESS__SNAPSHOT;
}
