/** A connection to one node. It serves cluster requests, and SQL once a database is open. */
import { performance } from 'node:perf_hooks';
import { DqliteError, errorMessage, isDqliteError } from '../../errors/index.js';
import { connectUntraced } from '../../compat/opentelemetry/untraced.js';
import { inRootContext } from '../../root-context.js';
import type { Dial, NodeInfo, NodeRole, SqlParameter } from '../../values.js';
import {
  encodePositionRequest,
  encodeRequest,
  PRIORITY_BIT,
  type DumpedFile,
  type Position,
  type ReplicationEntry,
  type Request,
  type Response,
} from '../../wire/index.js';
import { Deadline, type WaitOptions } from '../deadline.js';
import { classify } from '../../sql/statement.js';
import { Channel } from './channel.js';
import { checkDatabaseName } from './database-name.js';
import { requestOne, type QueryResult } from './exchanges.js';
import { rowsOf } from './result-stream.js';
import type { StreamedRow } from './row-buffer.js';
import { SqlSession } from './sql-session.js';
import type { SchemaGeneration } from './statement-cache.js';
import type { ExecResult } from './statement-runner.js';
import type { TransactionStatus } from './transaction-state.js';

/** Default number of prepared statements cached per connection. */
const PREPARED_STATEMENTS = 100;

/** A server keeps its write buffer at the size of the largest row for the life of a connection (dqlite-protocol.md, "Results"). */
const RECYCLE_BODY_BYTES = 1024 * 1024;

/** A promotion waits until the node has caught up. */
const MEMBERSHIP_DEADLINE_MS = 60_000;

/** A dump is one message, whatever the size of the database. */
const MAX_DUMP_BYTES = 2 ** 32;

/** The leader, as reported by a node. */
export interface LeaderAnswer {
  readonly id: bigint;
  readonly address: string;
}

/** The metadata that a node reports about itself. */
export interface NodeMetadata {
  readonly failureDomain: bigint;
  readonly weight: bigint;
}

export interface FollowerProgress extends NodeInfo, ReplicationEntry {}

export interface ConnectOptions extends WaitOptions {
  readonly dial: Dial;
  /** The node's address, exactly as it appears in the Raft configuration. */
  readonly address: string;
  /** Maximum response size in bytes. Default 256 MiB. */
  readonly maxBodyBytes?: number;
  /** Shared by all connections to one database, so that a schema change invalidates the prepared statements of each. */
  readonly schema?: SchemaGeneration;
  /** Number of prepared statements to cache. Default 100; 0 disables preparing. */
  readonly preparedStatements?: number;
}

/**
 * A connection to the dqlite server of one node. Requests are processed in order, one at a time. Canceling a request
 * that was already sent closes the connection, and the server then rolls back its transaction.
 *
 * All methods reject with a `DqliteError`.
 */
export class DqliteConnection {
  /** @internal On the `performance.now()` clock. */
  readonly openedAt = performance.now();
  readonly #channel: Channel;
  #schema: SchemaGeneration = { value: 0 };
  #preparedStatements = PREPARED_STATEMENTS;
  #session: SqlSession | undefined;
  #isAbandoned = false;
  #isLocal = false;
  #clientId = 0n;
  #hasPriority = false;

  private constructor(channel: Channel, options: ConnectOptions) {
    this.#channel = channel;
    this.configure(options);
  }

  /** Dials the node and sends the protocol handshake. The node need not be the leader. */
  static async connect(options: ConnectOptions): Promise<DqliteConnection> {
    const { dial, address } = options;
    const deadline = new Deadline(options);
    const what = `Connecting to ${address}`;
    deadline.check(what);
    const timeout = deadline.toSignal();
    try {
      const stream = await inRootContext(() =>
        connectUntraced(() => dial(address, timeout.signal)),
      );
      return new DqliteConnection(new Channel(stream, address), options);
    } catch (error) {
      if (deadline.isOver || timeout.signal.aborted) throw deadline.error(what);
      if (isDqliteError(error)) throw error;
      const reason = errorMessage(error);
      throw new DqliteError('CONNECTION_LOST', { address, reason }, { cause: error });
    } finally {
      timeout.dispose();
    }
  }

  /** @internal Applies the options of the connection's owner. No database may be open yet. */
  configure(options: Pick<ConnectOptions, 'maxBodyBytes' | 'schema' | 'preparedStatements'>): void {
    const { decoder } = this.#channel;
    decoder.maxBodyBytes = options.maxBodyBytes ?? decoder.maxBodyBytes;
    this.#schema = options.schema ?? this.#schema;
    this.#preparedStatements = options.preparedStatements ?? this.#preparedStatements;
  }

  get address(): string {
    return this.#channel.address;
  }

  /** Whether the connection was closed, by {@link close} or by a failure. */
  get closed(): boolean {
    return this.#channel.ended !== undefined;
  }

  /** `ended` means that an error aborted the transaction, and only ROLLBACK is accepted. */
  get transactionStatus(): TransactionStatus {
    return this.#session?.transaction.callerStatus ?? 'none';
  }

  /** @internal A unique identifier of the open transaction; undefined if there is none. */
  get transaction(): symbol | undefined {
    return this.#session?.transaction.current;
  }

  /** Whether settings or temporary tables were left on the connection. */
  get isTainted(): boolean {
    return this.#session?.isTainted === true;
  }

  /** Whether another caller may use the connection: it is open, idle and has no leftover state. */
  get isReusable(): boolean {
    return (
      !this.closed &&
      this.#channel.isReusable &&
      this.#session?.isIdle !== false &&
      this.transactionStatus === 'none' &&
      !this.isTainted &&
      this.#channel.decoder.largestBodyBytes < RECYCLE_BODY_BYTES
    );
  }

  /** Calls `listener` once, when the connection closes. */
  onClose(listener: (cause: Error) => void): void {
    this.#channel.onClose(listener);
  }

  /** Closes the connection. Pending requests fail with CLOSED, or with OUTCOME_UNKNOWN if they may have committed. */
  close(): void {
    this.#channel.destroy(new DqliteError('CLOSED', { what: 'The connection' }));
  }

  /** @internal Increases whenever data is sent or received. */
  get progress(): number {
    return this.#channel.progress;
  }

  /** @internal Whether reading is paused because the consumer of a stream is slow. */
  get isPaused(): boolean {
    return this.#channel.isPaused;
  }

  /**
   * @internal Closes the connection to an unresponsive node. A pending request fails with OUTCOME_UNKNOWN if it may
   * have committed, and otherwise with CONNECTION_LOST, which can be retried on another node.
   */
  abandon(cause: Error): void {
    this.#isAbandoned = true;
    this.#channel.destroy(cause);
  }

  /** @internal Whether the client closed the connection with {@link abandon}. */
  get isAbandoned(): boolean {
    return this.#isAbandoned;
  }

  /** @internal Whether the server is the pinned build of libdqlite; false before {@link identifyEngine}. */
  get hasPinnedEngine(): boolean {
    return this.#session?.server.isPinned === true;
  }

  /**
   * @internal Enables the extensions of the pinned engine, if the server has them.
   *
   * @param clientId connections with the same id share their turns in the write queue
   * @param maxRetainedPages how much a read may retain before the leader ends it, if that is more than the default
   */
  async identifyEngine(
    options: WaitOptions,
    clientId?: bigint,
    maxRetainedPages?: number,
  ): Promise<void> {
    const deadline = new Deadline(options);
    await this.session.enableExtensions(deadline, maxRetainedPages);
    if (!this.hasPinnedEngine || clientId === undefined) return;
    await this.#request('welcome', { type: 'client', id: clientId }, options);
    this.#clientId = clientId;
    this.#hasPriority = false;
  }

  /** @internal Tells the pinned engine whether the following statements have priority. The connection must be idle. */
  setPriority(hasPriority: boolean): void {
    if (hasPriority === this.#hasPriority) return;
    this.#hasPriority = hasPriority;
    const id = hasPriority ? this.#clientId | PRIORITY_BIT : this.#clientId;
    this.#channel.notify(encodeRequest({ type: 'client', id }));
  }

  /** @internal When the connection's last write transaction began, on the `performance.now()` clock. */
  get lockedAt(): number {
    return this.#session?.lockedAt ?? -Infinity;
  }

  /** @internal Whether the connection has the database's write lock, or waits for it on the leader. */
  get writeLock(): 'held' | 'waiting' | undefined {
    return this.closed ? undefined : this.#session?.writeLock;
  }

  /** @internal The node's position at its latest response, after {@link enablePositions} or {@link applyUpTo}. */
  get position(): Position | undefined {
    return this.#channel.decoder.position;
  }

  /** @internal The term in which the node leads for this connection; undefined until a position has shown it. */
  get leaderTerm(): number | undefined {
    return this.#channel.leaderTerm;
  }

  /** @internal Whether a statement can be confirmed after it has run, because {@link hasCommittedSince} is exact. */
  get reportsCommits(): boolean {
    return this.leaderTerm !== undefined;
  }

  /** @internal Whether a request that was sent after `progress` has committed a Raft entry. */
  hasCommittedSince(progress: number): boolean {
    return this.#channel.hasCommittedSince(progress);
  }

  /**
   * @internal Makes the pinned engine report its position with every response. The connection must be idle.
   *
   * @param listener see `Channel.onPosition`
   */
  enablePositions(listener?: (position: Position | undefined) => void): void {
    this.#channel.onPosition = listener;
    this.#channel.notify(encodePositionRequest());
  }

  /** @internal Asks the node to apply the entries up to `committed`. {@link position} then shows whether it has. */
  async applyUpTo(committed: Position, deadline: Deadline): Promise<void> {
    await requestOne(this.#channel, 'server', encodePositionRequest(committed), 'none', deadline);
  }

  /** @internal Whether the database was opened with {@link openLocal}. */
  get isLocal(): boolean {
    return this.#isLocal;
  }

  /** @internal Opens the node's own copy of a database, read-only. The node must report positions. */
  openLocal(database: string, options: WaitOptions): Promise<void> {
    this.#isLocal = true;
    return this.open(database, options);
  }

  /** @internal Identifies the read transaction or the query that holds a snapshot now; undefined when there is none. */
  get snapshot(): unknown {
    return this.closed ? undefined : this.#session?.snapshot;
  }

  /** @internal Whether the connection is waiting for the server rather than for the caller. */
  get isAwaitingResponse(): boolean {
    return !this.#channel.isIdle && !this.#channel.isPaused;
  }

  /**
   * The leader according to this node; undefined if it knows none. The information may be stale, so confirm it with the
   * named node.
   */
  async leader(options?: WaitOptions): Promise<LeaderAnswer | undefined> {
    const { id, address } = await this.#request('server', { type: 'leader' }, options);
    return address === '' ? undefined : { id, address };
  }

  /** Registers this connection as a client with the id 0, which has no effect. */
  async register(options?: WaitOptions): Promise<void> {
    await this.#request('welcome', { type: 'client', id: 0n }, options);
  }

  /** The members according to this node. Empty if the node has not been added to a cluster yet. */
  async cluster(options?: WaitOptions): Promise<NodeInfo[]> {
    const response = await this.#request('servers', { type: 'cluster' }, options);
    // Treat an unknown role, from a newer server, as one that neither votes nor replicates.
    return response.servers.map(({ id, address, role }) => ({
      id,
      address,
      role: role ?? 'spare',
    }));
  }

  /** Failure domain and weight of this node. */
  async describe(options?: WaitOptions): Promise<NodeMetadata> {
    const response = await this.#request('metadata', { type: 'describe' }, options);
    return { failureDomain: response.failureDomain, weight: response.weight };
  }

  /** @internal See `readReplication`. */
  async replication(options?: WaitOptions): Promise<FollowerProgress[] | undefined> {
    const request = { type: 'describe', withReplication: true } as const;
    const { replication } = await this.#request('metadata', request, options);
    if (replication === undefined) return undefined;
    return (await this.cluster(options)).flatMap((node) => {
      const entry = replication.find(({ id }) => id === node.id);
      return entry === undefined ? [] : [{ ...node, ...entry }];
    });
  }

  /** Sets the weight of this node, until it restarts. */
  async weight(weight: bigint, options?: WaitOptions): Promise<void> {
    await this.#request('empty', { type: 'weight', weight }, options);
  }

  /** Adds a spare node. Leader only. A rejection has the code MEMBERSHIP, with the reason in `serverMessage`. */
  add(id: bigint, address: string, options?: WaitOptions): Promise<void> {
    return this.#changeMembership({ type: 'add', id, address }, options);
  }

  /**
   * Changes a role, and waits until a new voter has caught up (default timeout 60 s). Rejects demoting the only voter.
   */
  async assign(id: bigint, role: NodeRole, options?: WaitOptions): Promise<void> {
    if (role !== 'voter') await this.#rejectLastVoter(id, options);
    return this.#changeMembership({ type: 'assign', id, role }, options);
  }

  /** Removes a node without notifying it. Rejects removing the only voter. */
  async remove(id: bigint, options?: WaitOptions): Promise<void> {
    await this.#rejectLastVoter(id, options);
    return this.#changeMembership({ type: 'remove', id }, options);
  }

  /** Transfers leadership to the voter `id`, or to any other voter if `id` is 0. */
  transfer(id: bigint, options?: WaitOptions): Promise<void> {
    return this.#changeMembership({ type: 'transfer', id }, options);
  }

  /** Returns this node's copy of the database file and its write-ahead log. */
  async dump(name: string, options?: WaitOptions): Promise<readonly DumpedFile[]> {
    const { decoder } = this.#channel;
    const limit = decoder.maxBodyBytes;
    decoder.maxBodyBytes = MAX_DUMP_BYTES;
    try {
      const request = { type: 'dump', name: checkDatabaseName(name) } as const;
      return (await this.#request('files', request, options, MEMBERSHIP_DEADLINE_MS)).files;
    } finally {
      decoder.maxBodyBytes = limit;
    }
  }

  /** Opens a database, creating it if necessary, and warms the connection up (rule 3). Can be called only once. */
  async open(database: string, options?: WaitOptions): Promise<void> {
    if (this.#session !== undefined) {
      throw new DqliteError('MISUSE', {
        what: 'The connection',
        reason: 'it already has an open database; use another connection',
      });
    }
    const frame = encodeRequest({
      type: 'open',
      name: checkDatabaseName(database),
      isLocal: this.#isLocal,
    });
    const deadline = new Deadline(options);
    await requestOne(this.#channel, 'database', frame, 'none', deadline);
    const session = new SqlSession(this.#channel, this.#schema, this.#preparedStatements);
    // Only the pinned engine reports positions, which a local connection requires.
    session.server.isPinned = this.#isLocal;
    await session.warmUp(deadline);
    this.#session = session;
  }

  /** Runs one statement and discards any rows. */
  async exec(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options?: WaitOptions,
  ): Promise<ExecResult> {
    return this.session.exec(classify(sql), parameters, new Deadline(options));
  }

  /** Runs one statement and collects its rows. */
  async query(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options?: WaitOptions,
  ): Promise<QueryResult> {
    return this.session.query(classify(sql), parameters, new Deadline(options));
  }

  /** Runs one statement and yields its rows as they arrive. `deadlineMs` applies to each wait for more rows. */
  async *stream(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options?: WaitOptions,
  ): AsyncGenerator<StreamedRow, void, undefined> {
    yield* rowsOf(this.session.stream(classify(sql), parameters, new Deadline(options)));
  }

  /** @internal For callers that have already classified their statement. */
  get session(): SqlSession {
    if (this.#session === undefined) {
      throw new DqliteError('NOT_OPEN', { what: 'A database on this connection' });
    }
    return this.#session;
  }

  #request<T extends Response['type']>(
    expected: T,
    request: Request,
    options: WaitOptions | undefined,
    defaultMs?: number,
  ): Promise<Extract<Response, { type: T }>> {
    const deadline = new Deadline(options, defaultMs);
    return requestOne(this.#channel, expected, encodeRequest(request), 'none', deadline);
  }

  async #changeMembership(request: Request, options: WaitOptions | undefined): Promise<void> {
    const deadline = new Deadline(options, MEMBERSHIP_DEADLINE_MS);
    try {
      await requestOne(this.#channel, 'empty', encodeRequest(request), 'durable', deadline);
    } catch (error) {
      if (!isDqliteError(error, 'SQL') || error.serverMessage === undefined) throw error;
      const { address } = this.#channel;
      const details = { cause: error, serverMessage: error.serverMessage };
      throw new DqliteError('MEMBERSHIP', { address, reason: error.serverMessage }, details);
    }
  }

  /**
   * Raft would accept this change, and the cluster could never elect a leader again (dqlite-protocol.md, "Membership").
   */
  async #rejectLastVoter(id: bigint, options: WaitOptions | undefined): Promise<void> {
    const voters = (await this.cluster(options)).filter(({ role }) => role === 'voter');
    if (voters.length === 1 && voters[0]?.id === id) throw new DqliteError('LAST_VOTER', { id });
  }
}
