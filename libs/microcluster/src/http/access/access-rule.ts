/** Describes which callers may use a route, on which listeners, and in which daemon states. */

/** The access rule of one route. */
export interface AccessRule {
  /** The listeners that serve the route. It does not exist on any other. */
  readonly listeners: readonly string[];
  /** Also serve it while the database is closed. */
  readonly allowedBeforeInit: boolean;
  /** Also serve it while the database is waiting for an upgrade, but not while it is closed for another reason. */
  readonly allowedWhileWaiting?: boolean;
  /** Also serve it while the daemon is shutting down. */
  readonly allowedDuringShutdown: boolean;
  /** Also serve it to callers that are not cluster members. */
  readonly allowUntrusted: boolean;
  /** Forward a request with `?target=` to that member (protocol.md, "Forwarding"). */
  readonly proxyTarget: boolean;
}

/** The strictest rule: no listener serves the route. */
export const CLOSED_RULE: AccessRule = {
  listeners: [],
  allowedBeforeInit: false,
  allowedDuringShutdown: false,
  allowUntrusted: false,
  proxyTarget: false,
};
