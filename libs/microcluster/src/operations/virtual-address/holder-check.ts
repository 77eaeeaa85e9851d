/** What the daemon and keepalived's configuration must agree on. */

/** The probe that decides whether a member may hold the address. */
export const HOLDER_CHECK = '/livez?virtual-address';
export const CHECK_INTERVAL_MS = 1_000;
/** keepalived acts on this many consecutive failures of a check. */
export const FAILURES_TO_ACT = 2;
