/** The error class for failed calls to a daemon. */

const BRAND = Symbol.for('microcluster.MicroclusterClientError');

/**
 * Why a call failed.
 *
 * - `REPLIED`: the peer responded with an error. `status` and the message are the peer's.
 * - `UNREACHABLE`: no connection was established, so the call had no effect.
 * - `DISCONNECTED`: the connection closed before the response. The call may have taken effect.
 * - `TIMEOUT`: the timeout expired. The call may have taken effect.
 * - `ABORTED`: the caller's signal or `close()` aborted the call.
 * - `UNTRUSTED`: the server presented an untrusted certificate, so nothing was sent.
 * - `BAD_REPLY`: the response is not a valid Core API response.
 */
export type ClientErrorCode =
  | 'REPLIED'
  | 'UNREACHABLE'
  | 'DISCONNECTED'
  | 'TIMEOUT'
  | 'ABORTED'
  | 'UNTRUSTED'
  | 'BAD_REPLY';

/** The implementation that a daemon runs: this framework, or Go Microcluster. */
export type PeerKind = 'nest' | 'go';

const STATUS: Readonly<Record<Exclude<ClientErrorCode, 'REPLIED'>, number>> = {
  UNREACHABLE: 503,
  DISCONNECTED: 503,
  TIMEOUT: 504,
  ABORTED: 503,
  UNTRUSTED: 502,
  BAD_REPLY: 502,
};

/** A failed call. */
export class MicroclusterClientError extends Error {
  override readonly name = 'MicroclusterClientError';
  readonly [BRAND] = true;

  constructor(
    /** Why it failed. */
    readonly code: ClientErrorCode,
    message: string,
    /**
     * The HTTP status: the peer's if it responded, 500 for an unknown outcome, and otherwise what a gateway would
     * return.
     */
    readonly status: number,
    options?: ErrorOptions,
    /** Machine-readable details from the peer. Go members send none. */
    readonly details?: unknown,
    /** The peer's `Retry-After`, in milliseconds. The peer is busy and did not process the request. */
    readonly retryAfterMs?: number,
    /**
     * One of `ERROR_REASONS`: the reason that the peer sent, or `OUTCOME_UNKNOWN` if a non-idempotent request was sent
     * and no response arrived. Go members send no reasons.
     */
    readonly reason?: string,
    /** The implementation that has responded, if the response shows it. */
    readonly peerKind?: PeerKind,
  ) {
    super(message, options);
  }

  /** Creates an error from the peer's error response. */
  static replied(
    status: number,
    message: string,
    details?: unknown,
    retryAfterMs?: number,
    reason?: string,
    peerKind?: PeerKind,
  ): MicroclusterClientError {
    return new MicroclusterClientError(
      'REPLIED',
      message,
      status,
      undefined,
      details,
      retryAfterMs,
      reason,
      peerKind,
    );
  }

  /** Creates an error for a failure that the client detected, such as a timeout. */
  static local(
    code: Exclude<ClientErrorCode, 'REPLIED'>,
    message: string,
    cause?: unknown,
  ): MicroclusterClientError {
    const options = cause === undefined ? undefined : { cause };
    return new MicroclusterClientError(code, message, STATUS[code], options);
  }

  /** Wraps the failure of a non-idempotent request that the peer may have received. */
  static outcomeUnknown(cause: MicroclusterClientError): MicroclusterClientError {
    return new MicroclusterClientError(
      cause.code,
      `${cause.message}. The request may or may not have taken effect (OUTCOME_UNKNOWN)`,
      500,
      { cause },
      undefined,
      undefined,
      'OUTCOME_UNKNOWN',
    );
  }
}

/** Whether `error` is a client error from any copy of the package and, if `codes` are given, has one of them. */
export function isClientError(
  error: unknown,
  ...codes: readonly ClientErrorCode[]
): error is MicroclusterClientError {
  if (typeof error !== 'object' || error === null || !(BRAND in error) || !('code' in error)) {
    return false;
  }
  return codes.length === 0 || codes.some((code) => code === error.code);
}
