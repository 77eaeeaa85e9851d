/** Runs this release's migrations, on the cluster's database or on another one. The caller decides when. */
import type { DqliteDataSource, SqlEngine } from '@microcluster/dqlite';
import {
  measureDeletions,
  type DryRunResult,
} from '../../database/migrations/dry-run/deleted-data.js';
import type { DryRunProgress } from '../../database/migrations/dry-run/dry-run-progress.js';
import {
  applyMigrations,
  hasApplied,
  isMigrated,
  type AppliedMigrations,
  type MigrationOptions,
  type SchemaTarget,
} from '../../database/migrations/apply/migrations.js';
import { featureProblems } from '../../database/migrations/apply/feature-problems.js';
import { SchemaUpdateError } from '../../database/migrations/apply/schema-update-error.js';
import type { SqlSession } from '../../database/sql/sql-session.js';
import { sessionsOf } from '../../database/sql/typeorm-session.js';
import { APPLICATION } from '../../database/tables/compatibility-table.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { ExternalUpdate, SqlExecutor } from '../../settings/schema-update.js';

/** The statement timeout, in milliseconds. Migrations and patches may rebuild large tables. */
const MIGRATION_TIMEOUT_MS = 60 * 60_000;
/**
 * Another member may be migrating, which locks the database until it finishes. Members that start together also cause
 * elections. Retries are safe, because a second comparison or migration finds what the first has stored.
 */
export const RETRY_OPTIONS = { deadlineMs: MIGRATION_TIMEOUT_MS, idempotent: true };

/** A release's migrations by owner. The application comes first. */
export type MigrationLists = ReadonlyMap<string, readonly ExternalUpdate[]>;

export class Migrator {
  readonly lists: MigrationLists;

  constructor(
    private readonly dataSource: DqliteDataSource,
    private readonly target: SchemaTarget,
    private readonly logger: ParsedDaemonArgs['logger'],
  ) {
    const features = (target.features ?? []).map(
      ({ name, migrations }) => [name, migrations] as const,
    );
    this.lists = new Map([[APPLICATION, target.external], ...features]);
  }

  /** Migrates the cluster's database. @throws SchemaUpdateError if a migration fails */
  async apply(options?: MigrationOptions, signal?: AbortSignal): Promise<boolean> {
    const { falseClaims = [], ...applied } = await this.dataSource.retrying(
      () => sessionsOf(this.dataSource)((session) => this.applyIn(session, options)),
      { ...RETRY_OPTIONS, ...(signal && { signal }) },
    );
    if (hasApplied(applied)) this.logger.log({ event: 'schema-updated', ...applied });
    for (const reason of falseClaims) this.logger.warn({ event: 'schema-expand-invalid', reason });
    return hasApplied(applied);
  }

  /** Whether the database already has all migrations, and all that is recorded with them. */
  isApplied(executor: SqlExecutor): Promise<boolean> {
    return isMigrated(executor, this.target);
  }

  applyIn(session: SqlSession, options?: MigrationOptions): Promise<AppliedMigrations> {
    return applyMigrations(session, { ...this.target, ...options });
  }

  /** Applies the migrations to a copy, with the checks of an upgrade. */
  async dryRunIn(
    session: SqlSession,
    progress: DryRunProgress,
    options?: MigrationOptions,
  ): Promise<DryRunResult> {
    const result = await measureDeletions(session, progress, (observed) =>
      this.applyIn(session, { ...options, ...observed, enforceClaims: true }),
    );
    const runner = session.queryRunner;
    const [problem] = runner ? (await featureProblems(runner, this.target)).values() : [];
    if (problem !== undefined)
      throw SchemaUpdateError.incomplete(this.target.external.length, problem);
    return result;
  }

  /** Runs `work` with a session on `engine`, and closes the engine. */
  async withSession<T>(
    engine: SqlEngine,
    signal: AbortSignal,
    work: (session: SqlSession, source: DqliteDataSource) => Promise<T>,
  ): Promise<T> {
    const source = this.dataSource.onEngine(engine);
    await source.initialize();
    try {
      const callOptions = { signal, deadlineMs: MIGRATION_TIMEOUT_MS };
      return await source.withOptions(callOptions, () =>
        sessionsOf(source)((session) => work(session, source)),
      );
    } finally {
      await source.destroy();
    }
  }
}
