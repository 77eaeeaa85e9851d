/** Limits on the resources that connections may use on a cluster listener. */
import { MAX_UNTRUSTED_CONNECTIONS } from '../../settings/settings-table.js';

/** All timeouts are in milliseconds. */
export interface ListenerLimits {
  /** Time to receive a complete ClientHello. Default 5,000. */
  readonly clientHelloTimeoutMs: number;
  /** Time from the ClientHello to the end of the TLS handshake. Default 10,000. */
  readonly handshakeTimeoutMs: number;
  /**
   * Time to receive the headers, from the start of the connection or from the first byte of a later request. Default
   * 15,000.
   */
  readonly headersTimeoutMs: number;
  /** Time from the first byte of a request to the last byte of its body. Default 300,000. */
  readonly requestTimeoutMs: number;
  /** How long a connection may be idle between requests. Default 60,000. */
  readonly keepAliveTimeoutMs: number;
  /** The maximum size of the headers, in bytes. Default 65,536. */
  readonly maxHeaderBytes: number;
  /** How often the timeouts are checked. Default 1,000. */
  readonly checkIntervalMs: number;
  /** The maximum number of TLS connections from clients that are not members. At least 1. Default 1,024. */
  readonly maxUntrustedConnections: number;
}

export const DEFAULT_LISTENER_LIMITS: ListenerLimits = {
  clientHelloTimeoutMs: 5_000,
  handshakeTimeoutMs: 10_000,
  headersTimeoutMs: 15_000,
  requestTimeoutMs: 300_000,
  keepAliveTimeoutMs: 60_000,
  maxHeaderBytes: 65_536,
  checkIntervalMs: 1_000,
  maxUntrustedConnections: MAX_UNTRUSTED_CONNECTIONS,
};
