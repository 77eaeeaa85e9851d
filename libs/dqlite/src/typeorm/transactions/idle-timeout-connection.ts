/** Enforces an idle timeout on write transactions, because an open one blocks every other writer in the cluster. */
import { DqliteError } from '../../errors/index.js';
import type { SqlConnection, SqlRow } from '../../engine/engine.js';
import { type Call, type StreamCall, WrappedConnection } from '../../engine/wrappers.js';
import { clearTimeout, setTimeout } from '../../timers.js';

/**
 * The longest allowed pause between two statements of a transaction. It is shorter than the database process's own
 * timeout for idle writers, so that the application gets a clear error instead of a lost connection.
 */
export const TRANSACTION_IDLE_TIMEOUT_MS = 30_000;

/**
 * Rolls back and releases the connection when its transaction is idle for too long. Later calls reject with `TIMEOUT`.
 */
export function withIdleTimeout(connection: SqlConnection): SqlConnection {
  const timeout = new IdleTimeout(connection);
  return new WrappedConnection(connection, (call) => timeout.intercept(call));
}

class IdleTimeout {
  private running = 0;
  private timer: NodeJS.Timeout | undefined;
  private timeoutError: DqliteError | undefined;
  /** The rollback after the timeout. It can fail with `READS_UNCONFIRMED`. */
  private forcedRollback: Promise<void> | undefined;

  constructor(private readonly connection: SqlConnection) {}

  intercept(call: Call): ReturnType<Call['next']> {
    if (call.method === 'stream') return this.stream(call);
    if (call.method === 'rollback' && this.forcedRollback) return this.forcedRollback;
    if (call.method !== 'release') return this.withTimerPaused(call.next);
    clearTimeout(this.timer);
    this.timer = undefined;
    return call.next();
  }

  private async *stream(call: StreamCall): AsyncGenerator<SqlRow, void, undefined> {
    const rows = call.next()[Symbol.asyncIterator]();
    try {
      for (;;) {
        const next = await this.withTimerPaused(() => rows.next());
        if (next.done) return;
        yield next.value;
      }
    } finally {
      await rows.return?.();
    }
  }

  private async withTimerPaused<T>(work: () => Promise<T>): Promise<T> {
    if (this.timeoutError) throw this.timeoutError;
    this.running += 1;
    try {
      return await work();
    } finally {
      this.running -= 1;
      if (this.isIdle) this.timer = this.timer?.refresh() ?? this.startIdleTimer();
    }
  }

  private get isIdle(): boolean {
    return this.running === 0 && this.connection.inTransaction;
  }

  /** One timer serves all pauses, because creating one costs more than restarting it. */
  private startIdleTimer(): NodeJS.Timeout {
    return setTimeout(() => {
      if (!this.isIdle) return;
      const what =
        'The transaction was idle and was rolled back, because waiting for its next statement';
      this.timeoutError = new DqliteError('TIMEOUT', { what, ms: TRANSACTION_IDLE_TIMEOUT_MS });
      const { connection, timeoutError } = this;
      this.forcedRollback = connection.rollback().finally(() => connection.release(timeoutError));
      this.forcedRollback.catch(() => undefined);
    }, TRANSACTION_IDLE_TIMEOUT_MS).unref();
  }
}
