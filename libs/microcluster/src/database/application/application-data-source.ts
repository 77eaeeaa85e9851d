/** The application's data source. The framework runs its own statements through a separate one. */
import {
  DqliteDataSource,
  DqliteError,
  type DqliteDataSourceOptions,
  type RetryCallOptions,
} from '@microcluster/dqlite';
import { poseAsDataSource } from '@microcluster/dqlite/internal';
import { isTestProcess } from '../../settings/test-process.js';
import { TABLE_REGISTRY } from '../tables/table-registry.js';
import { executorOf } from '../sql/typeorm-session.js';
import { FeaturesTable } from '../tables/features-table.js';
import type { GatedEngine } from './gated-engine.js';

/** The options of a data source, without the engine. */
export type DataSourceSettings = Omit<DqliteDataSourceOptions, 'engine'>;

const VIEWS_AND_TABLES = `SELECT type, name FROM sqlite_master
  WHERE type IN ('view', 'table') ORDER BY type DESC`;

/** An ordinary data source that is initialized only while the database is open and has this release's schema. */
export class ApplicationDataSource extends DqliteDataSource {
  private constructor(
    private readonly gate: GatedEngine,
    settings: DataSourceSettings,
  ) {
    super({ ...settings, engine: gate });
  }

  /**
   * Creates a data source whose repositories can be injected right away. `gate` decides when its statements may run.
   */
  static async create(
    gate: GatedEngine,
    settings: DataSourceSettings,
  ): Promise<ApplicationDataSource> {
    const created = new ApplicationDataSource(gate, settings);
    await created.buildMetadatasEarly();
    await created.driver.connect();
    return created;
  }

  /** Lets the application use the database, which must be open and have this release's schema. */
  async open(): Promise<void> {
    this.gate.unlock();
    if (!this.isInitialized) await this.initialize();
  }

  /** Rejects all further statements until the next {@link open}. Idempotent. */
  async shutDown(): Promise<void> {
    this.gate.lock();
    if (!this.isInitialized) return;
    await this.destroy();
    await this.driver.connect();
  }

  /**
   * Clears a query cache that has its own `provider`. A table needs no clearing, because it is replaced together with the
   * data. Redis is left alone, because TypeORM would flush its whole database.
   */
  async clearQueryCache(): Promise<void> {
    const { cache } = this.options;
    if (typeof cache === 'object' && cache.provider) await this.queryResultCache?.clear();
  }

  /**
   * Synchronizes the tables with the entities. Allowed only in tests, because other members may run another release.
   */
  override async synchronize(dropBeforeSync = false): Promise<void> {
    rejectOutsideTests('synchronize()');
    await super.synchronize(dropBeforeSync);
  }

  /** Drops the application's tables and views, and keeps those of the cluster and of features. Allowed only in tests. */
  override async dropDatabase(): Promise<void> {
    rejectOutsideTests('dropDatabase()');
    const runner = this.createQueryRunner();
    try {
      await runner.beforeMigration();
      const found = await this.query<{ type: string; name: string }[]>(
        VIEWS_AND_TABLES,
        [],
        runner,
      );
      const registry = TABLE_REGISTRY.with(await new FeaturesTable(executorOf(runner)).schemas());
      for (const { type, name } of found) {
        if (!registry.isApplicationTable(name)) continue;
        await runner.query(`DROP ${type} IF EXISTS ${this.driver.escape(name)}`);
      }
      await runner.afterMigration();
    } finally {
      await runner.release();
    }
  }

  /** Waits for the gate first, so that the default deadline starts when the database is open. */
  override async retrying<T>(fn: () => Promise<T>, options: RetryCallOptions = {}): Promise<T> {
    return super.retrying(fn, await this.gate.enter(options, (_engine, remaining) => remaining));
  }
}

function rejectOutsideTests(what: string): void {
  if (isTestProcess()) return;
  throw new DqliteError('MISUSE', {
    what,
    reason:
      'it would change the schema under members that run another release; use the migrations option of MicroclusterModule',
  });
}

poseAsDataSource(ApplicationDataSource);
