/** Runs the features' option `beforeMigrations` around the migrations of one transaction. */
import { inCopiedContext } from '@microcluster/dqlite/internal/root-context';
import type { Feature } from '../../../settings/features.js';
import type { SqlExecutor } from '../../../settings/schema-update.js';

export class MigrationHooks {
  /** Undefined until the first migration, so that a transaction without any runs no hook. */
  private afterward: (() => Promise<void>)[] | undefined;

  constructor(
    private readonly executor: SqlExecutor,
    private readonly features: readonly Feature[],
  ) {}

  /** Call this before each migration. */
  async begin(): Promise<void> {
    if (this.afterward !== undefined) return;
    this.afterward = [];
    for (const { beforeMigrations } of this.features) {
      if (beforeMigrations)
        this.afterward.unshift(await inCopiedContext(() => beforeMigrations(this.executor)));
    }
  }

  async end(): Promise<void> {
    for (const hook of this.afterward ?? []) await inCopiedContext(hook);
  }
}
