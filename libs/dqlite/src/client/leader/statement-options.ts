/**
 * The consistency level of a read, and of any other outcome that changes nothing.
 *
 * - `linearizable`, the default: reflects every write that was acknowledged before the call began, and fails without a
 *   quorum. If you name this level, the callback of a write transaction cannot read stale rows either.
 * - `leader`: reads the state that the presumed leader has applied. A partitioned leader keeps serving reads until it
 *   notices the partition, for at most two election timeouts (6 s by default). Such a stale read can miss
 *   acknowledged writes.
 * - `local`: reads this member's own copy, which is at most `maxStalenessMs` out of date. It sees every write that this
 *   member has acknowledged, and never goes backwards. A member without a usable copy reads from the leader.
 */
export type Consistency = 'leader' | 'linearizable' | 'local';

/** Options for one statement. */
export interface StatementOptions {
  readonly signal?: AbortSignal | undefined;
  /** Timeout in milliseconds, including time spent in queues. Default: the client's `deadlineMs`. */
  readonly deadlineMs?: number | undefined;
  /**
   * Whether the statement is safe to run twice. If so, it is retried even when its outcome is unknown. Default false.
   */
  readonly idempotent?: boolean | undefined;
  /**
   * The consistency level of the statement. On BEGIN it applies to the whole transaction, and it is ignored inside one.
   * Default `linearizable`.
   */
  readonly consistency?: Consistency | undefined;
  /**
   * For `local` reads: the longest time, in milliseconds, since this member last knew that its copy was current.
   * Default 5000. Without a quorum, local reads keep working for this long. `Infinity` is allowed.
   */
  readonly maxStalenessMs?: number | undefined;
  /** Whether this member's later local reads must see everything that this read has seen. Default false. */
  readonly advancesLocalReads?: boolean | undefined;
  /**
   * Whether the call overtakes other writers, for at most a quarter of the time, and does not wait for the connections
   * of other readers. For a lease, set this when you acquire it. Default false.
   */
  readonly priority?: boolean | undefined;
  /**
   * For the daemon's own short operations. They have priority, use reserved connections, and the leader may abort
   * their transaction after a few idle seconds. For a lease, set this when you acquire it. Default false.
   */
  readonly internal?: boolean | undefined;
  /**
   * Whether an immediate transaction that is beginning may share its commit with other transactions, and therefore read
   * their writes before a quorum has stored them. Default false.
   */
  readonly sharedCommit?: boolean | undefined;
  /**
   * @internal Whether the caller of an immediate transaction that is beginning reports no outcome before `commit()` or
   * `rollback()` has succeeded. The leader is then confirmed at the end, which costs nothing if the transaction writes.
   */
  readonly confirmsAtEnd?: boolean | undefined;
  /**
   * Whether a write outside a transaction uses a group commit even if it is alone, so that the client can find out its
   * outcome after a lost response. That costs two more round trips. Needs the client's `groupCommit`. Default false.
   */
  readonly resolveOutcome?: boolean | undefined;
}
