/** Confirms with a quorum that a node is still the leader, so that a following read on it is not stale. */
import { DqliteError, isDqliteError } from '../../errors/index.js';
import { untilAbort } from '../../until-abort.js';
import type { Dial } from '../../values.js';
import { DqliteConnection } from '../connection/connection.js';
import { Deadline } from '../deadline.js';
import { retrying } from './retry.js';

/**
 * The consistency level of a read.
 *
 * - `leader`: reads the state that the presumed leader has applied. A partitioned leader keeps serving reads until it
 *   notices the partition, for at most two election timeouts (6 s by default). Such a stale read can miss
 *   acknowledged writes.
 * - `linearizable`: sees every write that was acknowledged before the call began. Costs one Raft commit, which
 *   concurrent calls of a client share, and fails without a quorum.
 * - `local`: reads this member's own copy, which is at most `maxStalenessMs` out of date. It sees every write that this
 *   member has acknowledged, and never goes backwards. A member without a usable copy reads from the leader.
 */
export type Consistency = 'leader' | 'linearizable' | 'local';

/** A separate database. Its commits go through the same Raft log, but do not wait for the application's writers. */
export const BARRIER_DATABASE = 'read-barrier';

const CREATE =
  'CREATE TABLE IF NOT EXISTS barrier (id INTEGER PRIMARY KEY CHECK (id = 1), passed INTEGER NOT NULL)';
/** Must change the row. A write that changes no page commits nothing, and so does not reach the quorum. */
const PASS =
  'INSERT INTO barrier (id, passed) VALUES (1, 1) ON CONFLICT (id) DO UPDATE SET passed = passed + 1';

export interface ReadBarrierOptions {
  readonly dial: Dial;
  /** Timeout of a barrier commit, in milliseconds. */
  readonly deadlineMs: number;
}

export class ReadBarrier {
  readonly #options: ReadBarrierOptions;
  readonly #barriers = new Map<string, NodeBarrier>();
  #closed: DqliteError | undefined;

  constructor(options: ReadBarrierOptions) {
    this.#options = options;
  }

  /**
   * Resolves when the node of `connection` has committed and applied an entry that was proposed after this call. Later
   * reads on `connection` see every write that was acknowledged before the call. This holds only for that connection,
   * because another one may reach a different node, or the same node after a restart.
   *
   * @throws DqliteError NOT_LEADER, LEADERSHIP_LOST or CONNECTION_LOST if the node is not the leader; TIMEOUT; ABORTED
   */
  async pass({ address }: DqliteConnection, deadline: Deadline): Promise<void> {
    if (this.#closed !== undefined) throw this.#closed;
    let barrier = this.#barriers.get(address);
    if (barrier === undefined) {
      barrier = new NodeBarrier(address, this.#options);
      this.#barriers.set(address, barrier);
    }
    const timeout = deadline.toSignal();
    const hasPassed = await untilAbort(barrier.pass(), timeout.signal).finally(timeout.dispose);
    if (!hasPassed) throw deadline.error('Confirming the leader for a read');
  }

  /** Fails the calls that wait for the node at `address`, which is silent and has been replaced as leader. */
  abandon(address: string): void {
    this.#barriers.get(address)?.close();
    this.#barriers.delete(address);
  }

  /** Rejects new calls and closes the connections. Idempotent. */
  close(error: DqliteError): void {
    this.#closed ??= error;
    for (const barrier of this.#barriers.values()) barrier.close();
    this.#barriers.clear();
  }
}

/** The barrier on one node. At most one commit runs at a time, and callers that arrive meanwhile share the next one. */
class NodeBarrier {
  readonly #address: string;
  readonly #options: ReadBarrierOptions;
  #connection: DqliteConnection | undefined;
  readonly #closing = new AbortController();
  #running: Promise<void> = Promise.resolve();
  #next: Promise<void> | undefined;

  constructor(address: string, options: ReadBarrierOptions) {
    this.#address = address;
    this.#options = options;
  }

  /** Settles with a commit that begins after this call. */
  pass(): Promise<void> {
    this.#next ??= this.#afterRunning();
    return this.#next;
  }

  /** Closes the barrier permanently. Waiting callers get LEADERSHIP_LOST. */
  close(): void {
    this.#closing.abort();
    this.#disconnect();
  }

  #disconnect(): void {
    this.#connection?.close();
    this.#connection = undefined;
  }

  async #afterRunning(): Promise<void> {
    await this.#running.catch(() => undefined); // Its own callers get the error.
    const round = this.#commit();
    this.#running = round;
    this.#next = undefined;
    await round;
  }

  async #commit(): Promise<void> {
    const { signal } = this.#closing;
    const deadline = new Deadline({ deadlineMs: this.#options.deadlineMs, signal });
    const what = `Confirming that the node at ${this.#address} is the leader`;
    const mayRetry = ({ code }: DqliteError): boolean => code === 'BUSY';
    try {
      await retrying({ deadline, what, mayRetry }, async () => {
        const connection = await this.#open(deadline);
        await connection.exec(PASS, [], { deadlineMs: deadline.remainingMs, signal });
      });
    } catch (error) {
      this.#disconnect();
      // An unknown outcome of the barrier's own write does not matter to the caller, so report a retryable error.
      if (!isDqliteError(error, 'OUTCOME_UNKNOWN', 'TIMEOUT', 'CLOSED', 'ABORTED')) throw error;
      throw new DqliteError('LEADERSHIP_LOST', { address: this.#address }, { cause: error });
    }
  }

  /**
   * Connects to this node even if it is no longer the leader. A barrier on another node would prove nothing about it.
   */
  async #open(deadline: Deadline): Promise<DqliteConnection> {
    if (this.#connection?.closed === false) return this.#connection;
    const wait = { deadlineMs: deadline.remainingMs, signal: deadline.signal };
    const { dial } = this.#options;
    const connection = await DqliteConnection.connect({ ...wait, dial, address: this.#address });
    try {
      await connection.open(BARRIER_DATABASE, wait);
      await connection.exec(CREATE, [], wait);
    } catch (error) {
      connection.close();
      throw error;
    }
    this.#connection = connection;
    return connection;
  }
}
