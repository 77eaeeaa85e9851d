/** The data source of the application; the framework's own statements go through another one. */
import {
  DqliteDataSource,
  DqliteError,
  type DqliteDataSourceOptions,
  type RetryCallOptions,
} from '@microcluster/dqlite';
import { poseAsDataSource } from '@microcluster/dqlite/internal';
import { isTestProcess } from '../../settings/test-process.js';
import { TABLE_REGISTRY } from '../schema/table-registry.js';
import type { DatabaseDoor } from './database-door.js';

/** The options of a data source, but for its engine. */
export type DataSourceSettings = Omit<DqliteDataSourceOptions, 'engine'>;

const VIEWS_AND_TABLES = `SELECT type, name FROM sqlite_master
  WHERE type IN ('view', 'table') ORDER BY type DESC`;

/** As any other data source, initialised while the database is open with the schema of this release. */
export class ApplicationDataSource extends DqliteDataSource {
  private constructor(
    private readonly door: DatabaseDoor,
    settings: DataSourceSettings,
  ) {
    super({ ...settings, engine: door });
  }

  /** Makes one whose repositories can be injected, and whose statements are decided about by `door` from now on. */
  static async behind(
    door: DatabaseDoor,
    settings: DataSourceSettings,
  ): Promise<ApplicationDataSource> {
    const made = new ApplicationDataSource(door, settings);
    await made.buildMetadatasEarly();
    await made.driver.connect();
    return made;
  }

  /** Lets the application use the database, which is open and has the schema of this release. */
  async open(): Promise<void> {
    this.door.unlock();
    if (!this.isInitialized) await this.initialize();
  }

  /** Refuses what comes from now on. Idempotent. */
  async shut(): Promise<void> {
    this.door.lock();
    if (!this.isInitialized) return;
    await this.destroy();
    await this.driver.connect();
  }

  /** Makes the tables as the entities are, for tests alone: other members may run another release. */
  override async synchronize(dropBeforeSync = false): Promise<void> {
    refuseOutsideOfTests('synchronize()');
    await super.synchronize(dropBeforeSync);
  }

  /** Drops what is the application's, for tests alone, which begin anew with it; the tables of the cluster stay. */
  override async dropDatabase(): Promise<void> {
    refuseOutsideOfTests('dropDatabase()');
    const runner = this.createQueryRunner();
    try {
      await runner.beforeMigration();
      const found = await this.query<{ type: string; name: string }[]>(
        VIEWS_AND_TABLES,
        [],
        runner,
      );
      for (const { type, name } of found) {
        if (!TABLE_REGISTRY.isApplicationTable(name)) continue;
        await runner.query(`DROP ${type} IF EXISTS ${this.driver.escape(name)}`);
      }
      await runner.afterMigration();
    } finally {
      await runner.release();
    }
  }

  /** As in the library; the default deadline starts when the database is open. */
  override async retrying<T>(fn: () => Promise<T>, options: RetryCallOptions = {}): Promise<T> {
    return super.retrying(fn, await this.door.enter(options, (_engine, left) => left));
  }
}

function refuseOutsideOfTests(what: string): void {
  if (isTestProcess()) return;
  throw new DqliteError('MISUSE', {
    what,
    reason:
      'it would change the schema under members that run another release; give migrations to extensionsSchema',
  });
}

poseAsDataSource(ApplicationDataSource);
