/** Enforces an idle timeout on write transactions, because an open one blocks every other writer in the cluster. */
import { DqliteError } from '../../errors/index.js';
import type { SqlCallOptions, SqlRow, TransactionMode } from '../../engine/engine.js';
import { ForwardingConnection, type Statements } from '../../engine/forwarding-engine.js';
import { clearTimeout, setTimeout } from '../../timers.js';

/**
 * The longest allowed pause between two statements of a transaction. It is shorter than the database process's own
 * timeout for idle writers, so that the application gets a clear error instead of a lost connection.
 */
export const TRANSACTION_IDLE_TIMEOUT_MS = 30_000;

/**
 * Rolls back and releases the connection when its transaction is idle for too long. Later calls reject with `TIMEOUT`.
 */
export class IdleTimeoutConnection extends ForwardingConnection {
  private running = 0;
  private timer: NodeJS.Timeout | undefined;
  private timeoutError: DqliteError | undefined;
  /** The rollback after the timeout. It can fail with `READS_UNCONFIRMED`. */
  private forcedRollback: Promise<void> | undefined;

  protected override intercept<T>(_statements: Statements, send: () => Promise<T>): Promise<T> {
    return this.withTimerPaused(send);
  }

  override async *stream(
    ...call: Parameters<ForwardingConnection['stream']>
  ): AsyncGenerator<SqlRow, void, undefined> {
    const rows = super.stream(...call)[Symbol.asyncIterator]();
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

  override begin(mode: TransactionMode, options?: SqlCallOptions): Promise<void> {
    return this.withTimerPaused(() => super.begin(mode, options));
  }

  override commit(options?: SqlCallOptions): Promise<void> {
    return this.withTimerPaused(() => super.commit(options));
  }

  override rollback(options?: SqlCallOptions): Promise<void> {
    return this.forcedRollback ?? this.withTimerPaused(() => super.rollback(options));
  }

  override release(error?: Error): Promise<void> {
    clearTimeout(this.timer);
    this.timer = undefined;
    return super.release(error);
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
    return this.running === 0 && this.inTransaction;
  }

  /** One timer serves all pauses, because creating one costs more than restarting it. */
  private startIdleTimer(): NodeJS.Timeout {
    return setTimeout(() => {
      if (!this.isIdle) return;
      const what =
        'The transaction was idle and was rolled back, because waiting for its next statement';
      this.timeoutError = new DqliteError('TIMEOUT', { what, ms: TRANSACTION_IDLE_TIMEOUT_MS });
      this.forcedRollback = super.rollback().finally(() => super.release(this.timeoutError));
      this.forcedRollback.catch(() => undefined);
    }, TRANSACTION_IDLE_TIMEOUT_MS).unref();
  }
}
