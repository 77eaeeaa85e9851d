/**
 * The names of the built-in listeners. An additional server's listener has the server's name (protocol.md,
 * "Listeners").
 */

/** The control socket. Requests from `app.inject()` count as arriving on it, if it serves their path. */
export const UNIX_LISTENER = 'unix';
/** The listener at the member's address. */
export const CORE_LISTENER = 'core';
/** The network listener that exists only before initialization. */
export const PRE_INIT_LISTENER = 'pre-init';
/**
 * The listener at the member's future address, which serves only formation and the probes. No server can have this
 * name.
 */
export const FORMATION_LISTENER = 'core:formation';
/** The management server, for people and scripts. No additional server can have this name. */
export const MANAGEMENT_LISTENER = 'core:management';

/**
 * A wildcard for all public servers in a rule's listeners. An unplaced route may be registered before the servers are
 * defined.
 */
export const EVERY_PUBLIC_SERVER = '*';

/** The listeners of the endpoints under `/core/1.0` that Microcluster defines. */
export const CLUSTER_LISTENERS: readonly string[] = [
  UNIX_LISTENER,
  CORE_LISTENER,
  PRE_INIT_LISTENER,
];
