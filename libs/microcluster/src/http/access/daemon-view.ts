/** The daemon state that access checks depend on. */
import type { ErrorReason } from '../../errors/reasons.js';

/** A cluster member in the trust store. */
export interface TrustedPeer {
  readonly name: string;
  readonly address: string;
}

/** The state of the database, as far as requests are concerned. */
export interface DatabaseView {
  readonly open: boolean;
  /** Whether the daemon itself can run transactions. Also true while it is waiting for an upgrade. Default: `open`. */
  readonly transactions?: boolean;
  /** The status message that says why the database is not open (protocol.md, "Database states"). */
  readonly text: string;
  /** A machine-readable reason, if a client can act on it. */
  readonly reason?: ErrorReason;
}

/** The daemon state that listeners read. These methods are called for every request and must be cheap. */
export interface DaemonView {
  /** Whether the daemon rejects all requests for the application. Default `false`. */
  readonly isWitness?: boolean;
  /** Whether the daemon has started to shut down. */
  isShuttingDown(): boolean;
  /**
   * Whether the database is available to requests.
   *
   * @param hookCall identifies the hook that has sent the request, if any
   */
  databaseStatus(hookCall?: string): DatabaseView;
  /** This member's name. Without it, every `?target=` names another member. */
  name?(): string;
  /** This daemon's `ip:port`. Empty before initialization. */
  address(): string;
  /** The trusted member whose certificate has this fingerprint (lowercase hex SHA-256 of the DER), if any. */
  trustedMember(fingerprint: string): TrustedPeer | undefined;
  /** Whether the pre-init listener currently trusts every caller (protocol.md, "Trust"). */
  preInitTrustsEverybody(): boolean;
  /** Calls `handle` in the async context that request handlers need. Default: the current context. */
  runRequest?(
    response: { readonly writableEnded: boolean },
    handle: () => void,
    hookCall?: string,
  ): void;
}

/** The daemon's state for each router. The two differ while the application's lifecycle hooks are running. */
export interface DaemonViews {
  core: DaemonView;
  application: DaemonView;
}

/** The state before a daemon is attached: the database is closed and no member is trusted. */
export const DETACHED_VIEW: DaemonView = {
  isShuttingDown: () => false,
  databaseStatus: () => ({
    open: false,
    reason: 'NOT_IN_CLUSTER',
    text: 'Database is not yet initialized',
  }),
  address: () => '',
  trustedMember: () => undefined,
  preInitTrustsEverybody: () => false,
};
