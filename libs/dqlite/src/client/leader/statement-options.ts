import type { Consistency } from './read-barrier.js';

/** Options of each statement. */
export interface StatementOptions {
  readonly signal?: AbortSignal | undefined;
  /** Milliseconds, waiting in queues included. Default: the client's. */
  readonly deadlineMs?: number | undefined;
  /** A second execution does no harm: repeat even when the outcome of the first is unknown. Default false. */
  readonly idempotent?: boolean | undefined;
  /** What the statement may miss, or with BEGIN the whole transaction; within one, what its BEGIN was given. Default `leader`. */
  readonly consistency?: Consistency | undefined;
  /**
   * For the daemon's own short work. It uses reserved connections, and its transaction may be ended after a few seconds
   * of silence. For a lease, this is decided when it is acquired. Default false.
   */
  readonly internal?: boolean | undefined;
}
