/** Runs the SQL of the services on the application's data source, so that it can join the application's transactions. */
import { DqliteDataSource, withSqlOptions } from '@microcluster/dqlite';
import { ClusterState } from '@microcluster/nest';
import { Injectable, type OnApplicationShutdown } from '@nestjs/common';
import type { EntityManager } from 'typeorm';
import { ServiceError } from './service-error.js';

/** The leader's clock, in milliseconds since 1970. SQLite 3.40 has no `unixepoch('subsec')`. */
export const NOW = `CAST(round((julianday('now') - 2440587.5) * 86400000) AS INTEGER)`;

/** Clocks that differ by more than this many milliseconds cannot both be right. */
export const CLOCK_TOLERANCE_MS = 30_000;

/**
 * Like {@link NOW}, but the cluster's time replaces a wrong clock. Use it for every time that starts or delays work.
 *
 * @param parameter a numbered placeholder for `ServiceDatabase.earliest` or `ServiceDatabase.latest`
 */
export function checkedNow(parameter: string): string {
  return `iif(abs(${NOW} - ${parameter}) > ${CLOCK_TOLERANCE_MS}, ${parameter}, ${NOW})`;
}

export type Parameter = string | number | bigint | Buffer | null;

export type Statement = [sql: string, parameters: Parameter[]];

type Runner = ReturnType<DqliteDataSource['driver']['createQueryRunner']>;

interface RetryOptions {
  readonly manager?: EntityManager | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly idempotent?: boolean;
}

/** The timeout of background work. It is long enough for an election. */
const DEADLINE_MS = 20_000;

@Injectable()
export class ServiceDatabase implements OnApplicationShutdown {
  private readonly shutdown = new AbortController();

  constructor(
    private readonly dataSource: DqliteDataSource,
    private readonly cluster: ClusterState,
  ) {}

  /** The parameter of {@link checkedNow} in a statement that asks whether a time has come. */
  get earliest(): number | null {
    return rounded(this.cluster.time?.earliest);
  }

  /** The parameter of {@link checkedNow} in a statement that stores when something is due. */
  get latest(): number | null {
    return rounded(this.cluster.time?.latest);
  }

  /** Aborts when the database has closed for good. */
  get closed(): AbortSignal {
    return this.shutdown.signal;
  }

  /** Whether statements belong to a transaction: that of `manager`, or the one that the calling code runs in. */
  isInTransaction(manager?: EntityManager): boolean {
    return manager?.queryRunner?.isTransactionActive === true || this.dataSource.isInTransaction;
  }

  query<Row>(
    sql: string,
    parameters: readonly Parameter[] = [],
    manager?: EntityManager,
  ): Promise<Row[]> {
    return this.withRunner(manager, (runner) =>
      this.dataSource.query<Row[]>(sql, [...parameters], runner),
    );
  }

  /** Runs a write. `rowId` is meaningful only if it has inserted a row. */
  async execute(
    sql: string,
    parameters: readonly Parameter[] = [],
    manager?: EntityManager,
  ): Promise<{ readonly affected: number; readonly rowId: number }> {
    const { affected = 0, raw } = await this.withRunner(manager, (runner) =>
      runner.query(sql, [...parameters], true),
    );
    return { affected, rowId: Number(raw) };
  }

  /** Runs a write, and a read that sees the database exactly as the write has left it. */
  async executeAndRead<Row>(
    write: Statement,
    read: Statement,
    manager?: EntityManager,
  ): Promise<Row[]> {
    const { following } = await this.withRunner(manager, (runner) =>
      runner.query(...write, true, [read]),
    );
    return (following?.[0]?.records ?? []) as Row[];
  }

  /** Inside another transaction, this is a savepoint. */
  transaction<T>(
    work: (manager: EntityManager) => Promise<T>,
    manager?: EntityManager,
  ): Promise<T> {
    return (manager ?? this.dataSource).transaction(work);
  }

  /**
   * Runs `work`, and retries it after a failure that had no effect, such as a failover. Inside a transaction it runs
   * once, because only the whole transaction can be retried.
   */
  retrying<T>(
    work: () => Promise<T>,
    { manager, signal, idempotent = false }: RetryOptions = {},
  ): Promise<T> {
    if (this.isInTransaction(manager)) return work();
    return this.dataSource.retrying(work, { idempotent, ...(signal && { signal }) });
  }

  /** Like {@link retrying}, but also retries if the outcome is unknown. */
  idempotent<T>(work: () => Promise<T>, options: RetryOptions = {}): Promise<T> {
    return this.retrying(work, { ...options, idempotent: true });
  }

  /** Applies each single-statement write of `work` exactly once, and returns its result even if the leader fails. */
  once<T>(work: () => Promise<T>): Promise<T> {
    return this.dataSource.withOptions({ resolveOutcome: true }, work);
  }

  /** Lets the statements of `work` overtake the application's, so that they continue under overload. */
  withPriority<T>(work: () => Promise<T>): Promise<T> {
    return this.dataSource.withOptions({ priority: true }, work);
  }

  /** Confirms the outcome of each statement of `work` with a quorum, whatever level the application has chosen. */
  linearizable<T>(work: () => Promise<T>): Promise<T> {
    return this.dataSource.withOptions({ consistency: 'linearizable' }, work);
  }

  /** Gives background work a deadline and priority, and ends it at shutdown. */
  bounded<T>(work: () => Promise<T>, signal = this.closed, deadlineMs = DEADLINE_MS): Promise<T> {
    return this.dataSource.withOptions({ signal, deadlineMs, priority: true }, work);
  }

  onApplicationShutdown(): void {
    this.shutdown.abort(shuttingDown());
  }

  /** The services coordinate members, so they never read a local copy, whatever level the application has chosen. */
  private async withRunner<T>(
    manager: EntityManager | undefined,
    work: (runner: Runner) => Promise<T>,
  ): Promise<T> {
    const runner = (manager?.queryRunner ?? this.dataSource.createQueryRunner()) as Runner;
    runner.disableLocalReads();
    try {
      return await work(runner);
    } finally {
      if (runner !== manager?.queryRunner) await runner.release();
    }
  }
}

/** Runs the reads of a doctor check or a metric on the leader alone, so that they do not wait for a quorum. */
export function diagnostic<T>(read: () => Promise<T>): Promise<T> {
  return withSqlOptions({ consistency: 'leader' }, read);
}

function rounded(time: number | undefined): number | null {
  return time === undefined ? null : Math.round(time);
}

export function shuttingDown(): ServiceError {
  return new ServiceError('SHUTTING_DOWN', 'This member is shutting down');
}
