/* Runs upstream's fuzzy tests, which check Raft's safety properties at each step, with our flow control. */
bool microcluster_has_flow_control(const struct raft *r)
{
	(void)r;
	return true;
}
