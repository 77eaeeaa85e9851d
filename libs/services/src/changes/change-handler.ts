/** One `@OnChange()` method on this member: when it runs, and how far it has applied the log. */
import { clearTimeout, performance, setTimeout } from '@microcluster/nest/timers';
import { POLL_INTERVAL_MS } from '../common/background-loops.js';
import { describeFailure, ServiceError } from '../common/service-error.js';
import { retryDelayMs } from '../queue/job-handler.js';
import { isAfter, type LogPage, type Position } from './change-log.js';
import { BACKOFF, LONG_RUN_MS, type OnChangeSettings } from './decorators.js';

/** A method keeps failing if its failures in a row span this long, or reach this number. */
const PERSISTENT_FAILURE_MS = 3_000;
export const PERSISTENT_FAILURES = 5;
/** How long a run gets to react to its timeout. */
const ABORT_TIMEOUT_MS = 5_000;

/** The runs that have failed in a row. All times in this file are monotonic. */
interface Failure {
  readonly count: number;
  readonly error: string;
  readonly firstAt: number;
  readonly lastAt: number;
  readonly retryAt: number;
}

export interface ChangeHandlerDeps {
  readonly options: OnChangeSettings;
  /** Reads whether the log has entries for the method after the position. */
  readonly read: (after: Position | undefined) => Promise<LogPage>;
  /** Calls the method in a new async context, which frees it from the deadline of the step. */
  readonly call: (signal: AbortSignal) => Promise<unknown>;
  readonly isStopping: () => boolean;
  readonly onSuccess: () => void;
  readonly onFailure: (error: unknown) => void;
  /** Called when {@link ChangeHandler.outcomeAt} may have changed. */
  readonly onProgress: () => void;
}

export class ChangeHandler {
  /** The log's head at the last read. */
  private position: Position | undefined;
  /** A run has ended for every entry up to here. */
  private handled: Position | undefined;
  private hasNewChange = false;
  private hasSucceeded = false;
  /** When this member has found the oldest change that no run has applied. */
  private staleSince: number | undefined;
  private notBefore = 0;
  private failure: Failure | undefined;
  private run: { readonly startedAt: number; readonly timeout: AbortSignal } | undefined;

  constructor(private readonly deps: ChangeHandlerDeps) {}

  get lagMs(): number {
    return this.staleSince === undefined ? 0 : performance.now() - this.staleSince;
  }

  /** Whether a run has succeeded since the database opened. */
  get hasApplied(): boolean {
    return this.hasSucceeded;
  }

  /** The last error, if the method keeps failing. */
  get persistentError(): string | undefined {
    if (this.failure === undefined) return undefined;
    const { count, error, firstAt, lastAt } = this.failure;
    return count >= PERSISTENT_FAILURES || lastAt - firstAt >= PERSISTENT_FAILURE_MS
      ? error
      : undefined;
  }

  /** The duration of the current run, if it should have returned by now. */
  get overdueMs(): number | undefined {
    const { timeoutMs } = this.deps.options;
    const limitMs = timeoutMs === undefined ? LONG_RUN_MS : timeoutMs + ABORT_TIMEOUT_MS;
    const durationMs = performance.now() - (this.run?.startedAt ?? Infinity);
    return durationMs > limitMs ? durationMs : undefined;
  }

  /** Why the member's local state cannot be trusted. It has no error text, because `readyz` is unauthenticated. */
  get staleness(): string | undefined {
    if (this.persistentError !== undefined) return 'keeps failing';
    if (this.overdueMs !== undefined) return 'has not returned';
    return this.hasSucceeded ? undefined : 'has not succeeded yet';
  }

  /** @returns `undefined` while a run for the changes up to `position` is still to come */
  outcomeAt(position: Position): { readonly error: string | undefined } | undefined {
    const isHandled = this.run
      ? this.run.timeout.aborted || (this.failure === undefined && this.covers(position))
      : this.covers(position);
    return isHandled ? { error: this.failure?.error } : undefined;
  }

  /** Makes the next step run the method, as at startup. */
  reset(): void {
    this.position = undefined;
    this.handled = undefined;
    this.hasSucceeded = false;
  }

  /** Runs the method if that is due. @returns when to call this again, in milliseconds */
  async step(): Promise<number> {
    const { hasGap, hasReset, keys, head } = await this.deps.read(this.position);
    this.position = head;
    if (hasGap || hasReset || keys.length > 0) {
      this.hasNewChange = true;
      this.staleSince ??= performance.now();
    }
    if (this.untilDueMs() <= 0 && !this.deps.isStopping()) await this.runOnce();
    if (this.deps.isStopping()) return POLL_INTERVAL_MS;
    if (!this.hasNewChange) this.handled = head;
    this.deps.onProgress();
    return Math.min(this.untilDueMs(), POLL_INTERVAL_MS);
  }

  private covers(position: Position): boolean {
    return this.handled !== undefined && !isAfter(position, this.handled);
  }

  /** A new change ends the backoff, but not the minimum interval. */
  private untilDueMs(): number {
    const dueAt = this.hasNewChange ? 0 : (this.failure?.retryAt ?? Infinity);
    return Math.max(dueAt, this.notBefore) - performance.now();
  }

  /** Waits for the method even after its timeout, so that a late run cannot overwrite the result of a newer one. */
  private async runOnce(): Promise<void> {
    const { timeoutMs, minIntervalMs } = this.deps.options;
    const timeout = new AbortController();
    const timeOut = (): void => {
      timeout.abort(new ServiceError('JOB_TIMEOUT', `The run took longer than ${timeoutMs} ms`));
      this.fail(timeout.signal.reason);
      this.deps.onProgress();
    };
    const timer = timeoutMs === undefined ? undefined : setTimeout(timeOut, timeoutMs).unref();
    this.hasNewChange = false;
    this.run = { startedAt: performance.now(), timeout: timeout.signal };
    try {
      await this.deps.call(timeout.signal);
      if (!timeout.signal.aborted) this.succeed();
    } catch (error) {
      if (!timeout.signal.aborted) this.fail(error);
    } finally {
      clearTimeout(timer);
      this.run = undefined;
      this.notBefore = performance.now() + minIntervalMs;
    }
  }

  private succeed(): void {
    this.hasSucceeded = true;
    this.failure = undefined;
    this.staleSince = undefined;
    this.deps.onSuccess();
  }

  private fail(thrown: unknown): void {
    if (this.deps.isStopping()) return;
    const now = performance.now();
    const count = (this.failure?.count ?? 0) + 1;
    this.failure = {
      count,
      error: describeFailure(thrown),
      firstAt: this.failure?.firstAt ?? now,
      lastAt: now,
      retryAt: now + retryDelayMs(BACKOFF, count, Math.random()),
    };
    this.deps.onFailure(thrown);
  }
}
