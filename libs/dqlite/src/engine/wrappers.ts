/** Wraps an engine or a connection, so that one function sees all of its calls. */
import type { SqlBatchStatement } from '../client/index.js';
import type { SqlParameter } from '../values.js';
import type {
  SqlAcquireOptions,
  SqlBatchOptions,
  SqlCallOptions,
  SqlConnection,
  SqlEngine,
  SqlEngineStats,
  SqlExecutor,
  SqlResult,
  SqlRow,
  TransactionMode,
} from './engine.js';

interface CallOf<Method, Result> {
  readonly method: Method;
  /** Empty unless the method is `run`, `batch` or `stream`. */
  readonly statements: readonly Pick<SqlBatchStatement, 'sql' | 'isContinuation'>[];
  readonly options: SqlAcquireOptions | undefined;
  /** The wrapped connection. Undefined for a call of the engine, including `acquire`. */
  readonly connection: SqlConnection | undefined;
  /** Passes the call on. To change an option, spread the call's options, so that the others are kept. */
  readonly next: (options?: SqlCallOptions) => Result;
}

export type StreamCall = CallOf<'stream', AsyncIterable<SqlRow>>;
export type PromiseCall = CallOf<
  'run' | 'batch' | 'acquire' | 'begin' | 'commit' | 'rollback' | 'release',
  Promise<unknown>
>;
export type Call = PromiseCall | StreamCall;

/**
 * Returns what `call.next()` returns, or an equivalent. Call `next()` synchronously if you can, so that a statement keeps
 * its place before a COMMIT that follows at once.
 */
export type Interceptor = (call: Call) => ReturnType<Call['next']>;

/**
 * Creates one interceptor for the engine's own statements, and one for each connection, which may keep that connection's
 * state. The latter sees `acquire` first.
 */
export type Wrapper = (engine: SqlEngine) => Interceptor;

/** @param wrappers in the order in which they see a call */
export function wrapEngine(engine: SqlEngine, ...wrappers: Wrapper[]): SqlEngine {
  return wrappers.reduceRight((inner, wrapper) => new WrappedEngine(inner, wrapper), engine);
}

abstract class WrappedExecutor<Inner extends SqlExecutor> implements SqlExecutor {
  constructor(
    protected readonly inner: Inner,
    private readonly interceptor: Interceptor,
    private readonly connection?: SqlConnection,
  ) {}

  run(sql: string, values?: readonly SqlParameter[], options?: SqlCallOptions): Promise<SqlResult> {
    return this.call('run', [{ sql }], options, (it = options) => this.inner.run(sql, values, it));
  }

  batch(
    batch: readonly SqlBatchStatement[],
    options?: SqlBatchOptions,
  ): Promise<readonly SqlResult[]> {
    return this.call('batch', batch, options, (it = options) => this.inner.batch(batch, it));
  }

  stream(
    sql: string,
    values?: readonly SqlParameter[],
    options?: SqlCallOptions,
  ): AsyncIterable<SqlRow> {
    const next: StreamCall['next'] = (it = options) => this.inner.stream(sql, values, it);
    return this.call('stream', [{ sql }], options, next);
  }

  protected call<Result>(
    method: Call['method'],
    statements: Call['statements'],
    options: Call['options'],
    next: (options?: SqlCallOptions) => Result,
    interceptor: Interceptor = this.interceptor,
  ): Result {
    const call = { method, statements, options, connection: this.connection, next };
    return interceptor(call as Call) as Result;
  }
}

class WrappedEngine extends WrappedExecutor<SqlEngine> implements SqlEngine {
  constructor(
    inner: SqlEngine,
    private readonly wrapper: Wrapper,
  ) {
    super(inner, wrapper(inner));
  }

  get name(): SqlEngine['name'] {
    return this.inner.name;
  }

  get isOpen(): boolean {
    return this.inner.isOpen;
  }

  get stats(): SqlEngineStats {
    return this.inner.stats;
  }

  get deadlineMs(): number {
    return this.inner.deadlineMs;
  }

  open(options?: SqlCallOptions): Promise<void> {
    return this.inner.open(options);
  }

  async acquire(options?: SqlAcquireOptions): Promise<SqlConnection> {
    const interceptor = this.wrapper(this.inner);
    const next = (it = options): Promise<SqlConnection> => this.inner.acquire(it);
    const connection = await this.call('acquire', [], options, next, interceptor);
    return new WrappedConnection(connection, interceptor);
  }

  close(): Promise<void> {
    return this.inner.close();
  }
}

export class WrappedConnection extends WrappedExecutor<SqlConnection> implements SqlConnection {
  constructor(inner: SqlConnection, interceptor: Interceptor) {
    super(inner, interceptor, inner);
  }

  get inTransaction(): boolean {
    return this.inner.inTransaction;
  }

  begin(mode: TransactionMode, options?: SqlCallOptions): Promise<void> {
    return this.call('begin', [], options, (it = options) => this.inner.begin(mode, it));
  }

  commit(options?: SqlCallOptions): Promise<void> {
    return this.call('commit', [], options, (it = options) => this.inner.commit(it));
  }

  rollback(options?: SqlCallOptions): Promise<void> {
    return this.call('rollback', [], options, (it = options) => this.inner.rollback(it));
  }

  release(error?: Error): Promise<void> {
    return this.call('release', [], undefined, () => this.inner.release(error));
  }
}
