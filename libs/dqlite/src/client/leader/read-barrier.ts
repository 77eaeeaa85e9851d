/** Confirms a leader with a commit. The term check uses it if too few voters can report their terms. */
import { DqliteError, isDqliteError } from '../../errors/index.js';
import type { Dial } from '../../values.js';
import { DqliteConnection } from '../connection/connection.js';
import { Deadline } from '../deadline.js';
import { retrying } from './retry.js';

export const CONFIRMING = 'Confirming the leader with a quorum';

/** A separate database. Its commits go through the same Raft log, but do not wait for the application's writers. */
const BARRIER_DATABASE = 'read-barrier';

/**
 * SQLite writes the first page even if the value is the same, whereas an UPDATE to the same value commits nothing. A
 * full database rejects updates, but accepts this statement.
 */
const PASS = 'PRAGMA user_version = 1';

export class ReadBarrier {
  readonly #dial: Dial;
  readonly #barriers = new Map<string, NodeBarrier>();
  #closed: DqliteError | undefined;

  constructor(dial: Dial) {
    this.#dial = dial;
  }

  /**
   * Resolves when the node of a connection has committed and applied an entry that was proposed after this call, in the
   * connection's term if that is known. This confirms only that connection, because another one may reach a different
   * node, or the same node after a restart.
   *
   * @throws DqliteError NOT_LEADER, LEADERSHIP_LOST or CONNECTION_LOST if the node is not the leader; TIMEOUT; ABORTED
   */
  async pass(
    { address, leaderTerm }: Pick<DqliteConnection, 'address' | 'leaderTerm'>,
    deadline: Deadline,
  ): Promise<void> {
    if (this.#closed !== undefined) throw this.#closed;
    const create = (): NodeBarrier => new NodeBarrier(address, this.#dial);
    const committed = this.#barriers.getOrInsertComputed(address, create).pass();
    if (!(await deadline.waitFor(committed))) throw deadline.error(CONFIRMING);
    if (leaderTerm !== undefined && (await committed) !== leaderTerm)
      throw new DqliteError('LEADERSHIP_LOST', { address });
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
  readonly #dial: Dial;
  #connection: DqliteConnection | undefined;
  readonly #closing = new AbortController();
  #running: Promise<unknown> = Promise.resolve();
  #next: Promise<number | undefined> | undefined;

  constructor(address: string, dial: Dial) {
    this.#address = address;
    this.#dial = dial;
  }

  /** Settles with a commit that begins after this call. @returns the node's term, if it reports one */
  pass(): Promise<number | undefined> {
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

  async #afterRunning(): Promise<number | undefined> {
    await this.#running.catch(() => undefined); // Its own callers get the error.
    const round = this.#commit();
    this.#running = round;
    this.#next = undefined;
    return round;
  }

  async #commit(): Promise<number | undefined> {
    const deadline = new Deadline({ signal: this.#closing.signal });
    const what = `Confirming that the node at ${this.#address} is the leader`;
    const mayRetry = ({ code }: DqliteError): boolean => code === 'BUSY';
    try {
      return await retrying({ deadline, what, mayRetry }, async () => {
        const connection = await this.#open(deadline);
        await connection.exec(PASS, [], deadline.remainder);
        return connection.position?.term;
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
    if (this.#connection?.isReusable === true) return this.#connection;
    this.#disconnect();
    const wait = deadline.remainder;
    const node = { dial: this.#dial, address: this.#address };
    const connection = await DqliteConnection.connect({ ...wait, ...node });
    try {
      await connection.open(BARRIER_DATABASE, wait);
      connection.enablePositions();
    } catch (error) {
      connection.close();
      throw error;
    }
    this.#connection = connection;
    return connection;
  }
}
