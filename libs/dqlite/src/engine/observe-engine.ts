/**
 * An engine wrapper that reports the duration of transactions, for metrics. It does not depend on a metrics library.
 */
import { classify } from '../sql/statement.js';
import { performance } from '../timers.js';
import type { SqlParameter } from '../values.js';
import type {
  SqlAcquireOptions,
  SqlCallOptions,
  SqlConnection,
  SqlEngine,
  SqlRow,
  TransactionMode,
} from './engine.js';
import { ForwardingConnection, ForwardingEngine, type Statements } from './forwarding-engine.js';

/** A finished transaction. */
export interface ObservedTransaction {
  /** `read` and `write` are single statements or batches; `transaction` is an explicit transaction. */
  readonly kind: 'read' | 'write' | 'transaction';
  /** `failed` means that BEGIN, COMMIT or the single statement failed. */
  readonly outcome: 'committed' | 'rolled-back' | 'failed';
  /** Whether it has run a statement that writes. An explicit transaction may only read. */
  readonly writes: boolean;
  /** Includes retries and the wait for a connection or for other writers. */
  readonly durationMs: number;
}

/** Called synchronously on the statement's path. It must be fast and must not throw. */
export type TransactionObserver = (transaction: ObservedTransaction) => void;

/**
 * Wraps `engine` so that `observe` is called for every transaction. Streams are not reported, because the consumer
 * determines their duration.
 */
export function observeEngine(engine: SqlEngine, observe: TransactionObserver): SqlEngine {
  return new ObservedEngine(engine, observe);
}

class ObservedEngine extends ForwardingEngine {
  constructor(
    inner: SqlEngine,
    private readonly observe: TransactionObserver,
  ) {
    super(inner);
  }

  protected override intercept<T>(statements: Statements, send: () => Promise<T>): Promise<T> {
    return timed(this.observe, statements.some(writes), send());
  }

  override async acquire(options?: SqlAcquireOptions): Promise<SqlConnection> {
    const startedAt = performance.now();
    return new ObservedConnection(await super.acquire(options), this.observe, startedAt);
  }
}

class ObservedConnection extends ForwardingConnection {
  /** When the open transaction began. */
  private beganAt: number | undefined;
  private hasWritten = false;

  /** @param requestedAt when the connection was requested; the duration of its first transaction starts then */
  constructor(
    inner: SqlConnection,
    private readonly observe: TransactionObserver,
    private requestedAt: number | undefined,
  ) {
    super(inner);
  }

  protected override intercept<T>(statements: Statements, send: () => Promise<T>): Promise<T> {
    const isWrite = statements.some(writes);
    this.requestedAt = undefined;
    if (!this.inTransaction) return timed(this.observe, isWrite, send());
    this.hasWritten ||= isWrite;
    return send();
  }

  override stream(
    sql: string,
    parameters?: readonly SqlParameter[],
    options?: SqlCallOptions,
  ): AsyncIterable<SqlRow> {
    this.requestedAt = undefined;
    this.hasWritten ||= writes({ sql });
    return super.stream(sql, parameters, options);
  }

  override async begin(mode: TransactionMode, options?: SqlCallOptions): Promise<void> {
    const startedAt = this.requestedAt ?? performance.now();
    this.requestedAt = undefined;
    if (!this.inTransaction) this.hasWritten = false;
    try {
      await super.begin(mode, options);
    } catch (error) {
      this.report('failed', startedAt);
      throw error;
    }
    this.beganAt = startedAt;
  }

  override async commit(options?: SqlCallOptions): Promise<void> {
    try {
      await super.commit(options);
    } catch (error) {
      this.end('failed');
      throw error;
    }
    this.end('committed');
  }

  override async rollback(options?: SqlCallOptions): Promise<void> {
    try {
      await super.rollback(options);
    } finally {
      this.end('rolled-back');
    }
  }

  override async release(error?: Error): Promise<void> {
    try {
      await super.release(error);
    } finally {
      this.end('rolled-back');
    }
  }

  private end(outcome: ObservedTransaction['outcome']): void {
    if (this.beganAt === undefined) return;
    this.report(outcome, this.beganAt);
    this.beganAt = undefined;
  }

  private report(outcome: ObservedTransaction['outcome'], since: number): void {
    const durationMs = performance.now() - since;
    this.observe({ kind: 'transaction', outcome, writes: this.hasWritten, durationMs });
  }
}

async function timed<T>(
  observe: TransactionObserver,
  isWrite: boolean,
  running: Promise<T>,
): Promise<T> {
  const startedAt = performance.now();
  const report = (outcome: 'committed' | 'failed'): void => {
    const durationMs = performance.now() - startedAt;
    observe({ kind: isWrite ? 'write' : 'read', outcome, writes: isWrite, durationMs });
  };
  try {
    const result = await running;
    report('committed');
    return result;
  } catch (error) {
    report('failed');
    throw error;
  }
}

function writes({ sql }: { readonly sql: string }): boolean {
  try {
    return classify(sql).writes;
  } catch {
    // Ignore the error here. The engine rejects the statement, and the caller gets that error.
    return false;
  }
}
