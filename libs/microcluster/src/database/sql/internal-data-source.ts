/** The data source of the framework and of migrations. */
import { DqliteDataSource, type DqliteDataSourceOptions } from '@microcluster/dqlite';
import { disableLocalReads, poseAsDataSource } from '@microcluster/dqlite/internal';
import type { QueryRunner, ReplicationMode } from 'typeorm';

/** Ignores the application's default consistency level, and never reads locally, even in the scope of a handler. */
export class InternalDataSource extends DqliteDataSource {
  constructor(options: DqliteDataSourceOptions) {
    const { consistency: _, ...others } = options;
    super(others);
  }

  override createQueryRunner(mode?: ReplicationMode): QueryRunner {
    const runner = super.createQueryRunner(mode);
    disableLocalReads(runner);
    return runner;
  }
}

poseAsDataSource(InternalDataSource);
