/** The application's way to the database: shut as long as that may have another schema than this release. */
import {
  DqliteError,
  type SqlAcquireOptions,
  type SqlCallOptions,
  type SqlConnection,
  type SqlEngine,
  type SqlEngineStats,
  type SqlParameter,
  type SqlResult,
  type SqlRow,
  type SqlRunOptions,
} from '@microcluster/dqlite';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { notStarted } from '../../errors/not-started.js';

/** What the door stands between, and whom it asks. */
export interface DoorParts {
  /** The engine that the daemon has opened. */
  readonly engine: () => SqlEngine;
  /** Whether whoever asks may pass an open door; a start hook waits until it may. */
  readonly admits: (signal?: AbortSignal) => Promise<boolean>;
  /** The status text that says why the door is shut. */
  readonly reason: () => string;
}

/**
 * An engine of which each statement is refused or passed on at the moment when it comes. What was passed on ends with
 * the engine behind the door.
 */
export class DatabaseDoor implements SqlEngine {
  /** Whether statements get here, where it is decided about them. */
  readonly isOpen = true;
  private behind: SqlEngine | undefined;

  constructor(private readonly parts: DoorParts) {}

  /** Lets statements pass to the engine that is open now. */
  unlock(): void {
    this.behind = this.parts.engine();
  }

  lock(): void {
    this.behind = undefined;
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

  /** @throws DqliteError `NOT_OPEN`, MicroclusterError `UNAVAILABLE`; what a start hook that waits is told meanwhile */
  async enter(signal?: AbortSignal): Promise<SqlEngine> {
    const isAdmitted = await this.parts.admits(signal);
    const { engine } = this;
    if (!isAdmitted) throw notStarted();
    return engine;
  }

  async run(
    sql: string,
    parameters?: readonly SqlParameter[],
    options?: SqlRunOptions,
  ): Promise<SqlResult> {
    const engine = await this.enter(options?.signal);
    return engine.run(sql, parameters, options);
  }

  async *stream(
    sql: string,
    parameters?: readonly SqlParameter[],
    options?: SqlCallOptions,
  ): AsyncGenerator<SqlRow, void, undefined> {
    const engine = await this.enter(options?.signal);
    yield* engine.stream(sql, parameters, options);
  }

  async acquire(options?: SqlAcquireOptions): Promise<SqlConnection> {
    const engine = await this.enter(options?.signal);
    return engine.acquire(options);
  }

  /** The engine is opened and closed by the daemon. */
  open(): Promise<void> {
    return Promise.resolve();
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  private get engine(): SqlEngine {
    if (this.behind === undefined) {
      const reason = this.parts.reason();
      const cause = new MicroclusterError('DATABASE_NOT_OPEN', { reason });
      // As every data source that is not open.
      throw new DqliteError('NOT_OPEN', { what: `The database (${reason})` }, { cause });
    }
    return this.behind;
  }
}
