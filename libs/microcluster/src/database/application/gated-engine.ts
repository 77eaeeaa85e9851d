/**
 * Controls the application's access to the database. The gate is locked while the schema may differ from this
 * release's.
 */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import {
  DqliteError,
  type SqlAcquireOptions,
  type SqlBatchOptions,
  type SqlBatchStatement,
  type SqlCallOptions,
  type SqlConnection,
  type SqlEngine,
  type SqlEngineStats,
  type SqlParameter,
  type SqlResult,
  type SqlRow,
} from '@microcluster/dqlite';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { performance } from '@microcluster/dqlite/internal/timers';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { notStarted } from '../../errors/not-started.js';
import { withScriptAdvice } from '../../settings/script-advice.js';
import type { WriteLabels } from './write-labels.js';

/** The engine behind the gate, and the callbacks that decide which callers may pass. */
export interface GatedEngineDeps {
  /** The engine that the daemon has opened. */
  readonly engine: () => SqlEngine;
  readonly labels: Pick<WriteLabels, 'addTo'>;
  /** Whether the caller may pass an unlocked gate. For a Nest lifecycle hook, it waits until the hook may pass. */
  readonly admits: (signal?: AbortSignal) => Promise<boolean>;
  /**
   * Makes background work wait until it may use the database. Resolves with a function to call when the query has
   * finished, or with `undefined` for any other caller.
   */
  readonly waitInBackground: (
    reason: string,
    signal?: AbortSignal,
  ) => Promise<(() => void) | undefined>;
  /** The status message that explains why the gate is locked. */
  readonly reason: () => string;
}

/** An engine that forwards, delays or rejects each statement. Closing the inner engine aborts forwarded statements. */
export class GatedEngine implements SqlEngine {
  /** Always true, so that every statement reaches the gate. */
  readonly isOpen = true;
  private inner: SqlEngine | undefined;
  private wasUnlocked = false;

  constructor(private readonly deps: GatedEngineDeps) {}

  /** Lets statements pass to the engine that is currently open. */
  unlock(): void {
    this.inner = this.deps.engine();
    this.wasUnlocked = true;
  }

  lock(): void {
    this.inner = undefined;
  }

  get name(): SqlEngine['name'] {
    return this.engine.name;
  }

  get stats(): SqlEngineStats {
    return this.engine.stats;
  }

  get deadlineMs(): number {
    return this.engine.deadlineMs;
  }

  /**
   * Calls `use` when the caller may use the database.
   *
   * @param use receives `options` with the remainder of their deadline
   * @throws DqliteError `NOT_OPEN`, MicroclusterError `UNAVAILABLE`, or the error that ends a lifecycle hook's wait
   */
  async enter<T, Options extends SqlCallOptions>(
    options: Options | undefined,
    use: (engine: SqlEngine, options: Options | undefined) => T | Promise<T>,
  ): Promise<T> {
    const isAdmitted = await this.deps.admits(options?.signal);
    if (isAdmitted && this.inner !== undefined) return use(this.inner, options);
    const startedAt = performance.now();
    const done = await this.waitInBackground(options);
    if (done === undefined) throw this.inner === undefined ? this.notOpen() : notStarted();
    try {
      return await use(this.engine, afterWaiting(options, performance.now() - startedAt));
    } finally {
      done();
    }
  }

  run(
    sql: string,
    parameters?: readonly SqlParameter[],
    options?: SqlCallOptions,
  ): Promise<SqlResult> {
    return this.enter(this.deps.labels.addTo(options), (engine, remaining) =>
      engine.run(sql, parameters, remaining),
    );
  }

  batch(
    statements: readonly SqlBatchStatement[],
    options?: SqlBatchOptions,
  ): Promise<readonly SqlResult[]> {
    return this.enter(this.deps.labels.addTo(options), (engine, remaining) =>
      engine.batch(statements, remaining),
    );
  }

  async *stream(
    sql: string,
    parameters?: readonly SqlParameter[],
    options?: SqlCallOptions,
  ): AsyncGenerator<SqlRow, void, undefined> {
    yield* await this.enter(options, (engine, remaining) =>
      engine.stream(sql, parameters, remaining),
    );
  }

  acquire(options?: SqlAcquireOptions): Promise<SqlConnection> {
    return this.enter(this.deps.labels.addTo(options), (engine, remaining) =>
      engine.acquire(remaining),
    );
  }

  /** Does nothing, because the daemon opens and closes the inner engine. */
  open(): Promise<void> {
    return Promise.resolve();
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  private get engine(): SqlEngine {
    if (this.inner === undefined) throw this.notOpen();
    return this.inner;
  }

  /** Also resolves with `undefined` if the caller's signal or deadline ends the wait. */
  private async waitInBackground({ signal, deadlineMs }: SqlCallOptions = {}): Promise<
    (() => void) | undefined
  > {
    const timeout = anySignal(signal, deadlineMs === undefined ? undefined : timeLimit(deadlineMs));
    try {
      const reason = this.inner === undefined ? this.deps.reason() : notStarted().message;
      return await this.deps.waitInBackground(reason, timeout);
    } catch (error) {
      if (!timeout.aborted) throw error;
      return undefined;
    }
  }

  /** The usual error of a data source that is not open, with the reason added. */
  private notOpen(): DqliteError {
    const reason = this.deps.reason();
    const cause = new MicroclusterError('DATABASE_NOT_OPEN', { reason });
    const error = new DqliteError('NOT_OPEN', { what: `The database (${reason})` }, { cause });
    return this.wasUnlocked ? error : withScriptAdvice(error);
  }
}

function afterWaiting<Options extends SqlCallOptions>(
  options: Options | undefined,
  waitedMs: number,
): Options | undefined {
  if (options?.deadlineMs === undefined) return options;
  return { ...options, deadlineMs: Math.max(0, options.deadlineMs - waitedMs) };
}
