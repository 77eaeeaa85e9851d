/** Base classes for engine wrappers. Extend them, and override only the methods that your wrapper changes. */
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

/** The statement of `run()`, or those of `batch()`. */
export type Statements = readonly Pick<SqlBatchStatement, 'sql' | 'isContinuation'>[];

abstract class ForwardingExecutor<Inner extends SqlExecutor> implements SqlExecutor {
  constructor(protected readonly inner: Inner) {}

  run(
    sql: string,
    parameters?: readonly SqlParameter[],
    options?: SqlCallOptions,
  ): Promise<SqlResult> {
    return this.intercept([{ sql }], () => this.inner.run(sql, parameters, options), options);
  }

  batch(
    statements: readonly SqlBatchStatement[],
    options?: SqlBatchOptions,
  ): Promise<readonly SqlResult[]> {
    return this.intercept(statements, () => this.inner.batch(statements, options), options);
  }

  stream(
    sql: string,
    parameters?: readonly SqlParameter[],
    options?: SqlCallOptions,
  ): AsyncIterable<SqlRow> {
    return this.inner.stream(sql, parameters, options);
  }

  /** Override it to treat `run()` and `batch()` alike. @param send passes the call on to `inner` */
  protected intercept<T>(
    _statements: Statements,
    send: () => Promise<T>,
    _options?: SqlCallOptions,
  ): Promise<T> {
    return send();
  }
}

/** Passes every call on to `inner`. */
export class ForwardingEngine extends ForwardingExecutor<SqlEngine> implements SqlEngine {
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

  acquire(options?: SqlAcquireOptions): Promise<SqlConnection> {
    return this.inner.acquire(options);
  }

  close(): Promise<void> {
    return this.inner.close();
  }
}

/** Passes every call on to `inner`. */
export class ForwardingConnection
  extends ForwardingExecutor<SqlConnection>
  implements SqlConnection
{
  get inTransaction(): boolean {
    return this.inner.inTransaction;
  }

  begin(mode: TransactionMode, options?: SqlCallOptions): Promise<void> {
    return this.inner.begin(mode, options);
  }

  commit(options?: SqlCallOptions): Promise<void> {
    return this.inner.commit(options);
  }

  rollback(options?: SqlCallOptions): Promise<void> {
    return this.inner.rollback(options);
  }

  release(error?: Error): Promise<void> {
    return this.inner.release(error);
  }
}
