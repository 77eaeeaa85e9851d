/** The options and statistics of a `DqliteClient`. */
import type { Dial, NodeInfo } from '../values.js';
import type { LeaderConnectorOptions } from './leader/leader-connector.js';
import type { StatementOptions } from './leader/statement-options.js';

export interface DqliteClientOptions extends Pick<
  LeaderConnectorOptions,
  'attemptTimeoutMs' | 'staggerMs' | 'maxBackoffMs' | 'connection'
> {
  readonly dial: Dial;
  /** Returns the known members. Called for every leader search. */
  readonly servers: () => readonly Pick<NodeInfo, 'address' | 'role'>[];
  /** 1 to 200 letters, digits, `_`, `.` or `-`. */
  readonly database: string;
  /**
   * Maximum number of concurrent statements. Streams and leases each have the same limit, and calls with `priority` get
   * as many connections again. Default 8. A smaller pool makes readers wait; a larger one uses more memory on the leader.
   */
  readonly poolSize?: number;
  /** Default timeout of a call, in milliseconds. Default 20,000. */
  readonly deadlineMs?: number;
  /**
   * If the leader is silent for this many milliseconds, the client checks whether another member has become leader. If
   * so, the requests pending on the old leader fail or are retried. Default 1000. A lower value causes more checks
   * during slow statements; a higher value lets a hung leader block its clients for longer.
   */
  readonly silenceMs?: number;
  /**
   * Batches queued single-statement writes into one transaction, so that they share the cost of a commit. Each write
   * still has its own result. Creates a small table, `core_commits`. Default false.
   */
  readonly groupCommit?: boolean;
  /**
   * How many bytes of writes, beyond the size of the database, an open read may make the leader retain before it is
   * ended with `SNAPSHOT_TOO_OLD`. Default 256 MiB.
   */
  readonly maxRetainedBytes?: number;
  /** Called when a transaction begins or ends on a lease that is not `internal`. */
  readonly onTransaction?: (isOpen: boolean) => void;
}

export interface AcquireOptions extends StatementOptions {
  /** Acquire the write lock with the lease instead of at the first write. Default false. */
  readonly write?: boolean;
}

export interface TransactionOptions extends StatementOptions {
  /**
   * Default `immediate`. A `deferred` transaction that reads before it writes may have to be retried. At the
   * `local` level, it cannot write.
   */
  readonly mode?: 'immediate' | 'deferred';
  /** Whether the callback may be called again if its transaction is known to have had no effect. Default true. */
  readonly rerun?: boolean;
}

/** The current state of the client's queues, and counters since it was created. */
export interface ClientStats {
  /** Maximum number of concurrent statements, of streams, and of leases. */
  readonly poolSize: number;
  readonly idleConnections: number;
  readonly usedConnections: number;
  readonly waitingForConnection: number;
  readonly waitingWriters: number;
  /** Number of retried attempts. */
  readonly retries: number;
  /** Number of retries caused by a busy database. On the pinned engine, writers wait in a queue instead. */
  readonly busy: number;
  /** Number of writes whose outcome is unknown. */
  readonly unknownOutcomes: number;
  /** Number of statements and transactions at the `local` level that ran on this member's copy. */
  readonly localReads?: number;
  /** Number of statements and transactions at the `local` level that went to the leader. */
  readonly localReadFallbacks?: number;
}
