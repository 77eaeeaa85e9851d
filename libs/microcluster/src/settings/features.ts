/** Features: the parts of the database that libraries own, as declared with `MicroclusterModule.forFeature()`. */
import { isDeepStrictEqual } from 'node:util';
import type { Type } from '@nestjs/common';
import type { EntityManager } from 'typeorm';
import { z } from 'zod';
import { ConfigurationError } from '../errors/expected-failure.js';
import type { StaticDaemonArgs } from './daemon-settings.js';
import type { ExternalUpdate, SqlExecutor } from './schema-update.js';

/** The options of `MicroclusterModule.forFeature()`. */
export interface FeatureOptions {
  /** Identifies the feature in the database, so it must never change. Example: `audit` or `@acme/audit`. */
  readonly name: string;
  /**
   * The feature's migrations. Only append to this list. The feature owns every table and view that they create.
   * Default: none.
   */
  readonly migrations?: readonly ExternalUpdate[];
  /** TypeORM entities to add to the application's data source. Default: none. */
  readonly entities?: StaticDaemonArgs['entities'];
  /** Whether a restore replaces the feature's tables with the backup's, or keeps the cluster's. Default: `replace`. */
  readonly restore?: 'replace' | 'keep';
  /** Tables whose rows are left out of backups, such as sessions. Default: none. */
  readonly excludeFromBackup?: readonly string[];
  /** Small tables that accept new rows even while other inserts fail with `MEMORY_FULL`, or at the disks' limit. Default: none. */
  readonly exemptFromMemoryLimit?: readonly string[];
  /** Tables that accept small updates however full the database is, for example to drain a queue. Default: none. */
  readonly exemptUpdates?: readonly string[];
  /**
   * Runs before the first pending migration of the application or of any feature, in their transaction. The function
   * that it returns runs after the last one. Use it for schema objects that are derived from the application's tables:
   * remove them first, and create them again afterward. The migration generator calls neither function.
   */
  readonly beforeMigrations?: (sql: SqlExecutor) => Promise<() => Promise<void>>;
  /**
   * Runs in the transaction of a restore, before it drops any table. The function that it returns runs after the backup
   * is loaded and migrated. Both use one connection, so a temporary table can carry rows from one to the other. They also
   * run around an import that replaces a feature's tables or skips its triggers.
   */
  readonly beforeRestore?: (sql: SqlExecutor) => Promise<() => Promise<void>>;
  /**
   * Returns what an operator should know before confirming a restore, as complete sentences. It must only read.
   *
   * @param backup the backup before any migration, so it may lack the feature's tables or columns
   * @param cluster the cluster's current data
   */
  readonly restoreNotices?: (
    backup: Pick<SqlExecutor, 'query'>,
    cluster: Pick<SqlExecutor, 'query'>,
  ) => Promise<readonly string[]>;
  /**
   * Runs at the end of the transaction of `microctl import` or `microcluster data import`, but not for a SQL script.
   *
   * @param tables the names of the imported tables
   */
  readonly afterImport?: (sql: SqlExecutor, tables: readonly string[]) => Promise<void>;
  /**
   * Protects the tables whose delete triggers the feature relies on, because `REPLACE` deletes rows without them. It
   * applies to the statements of the application and of operators, but not to migrations.
   *
   * @returns the reason to refuse `REPLACE`, by table. Any other table is allowed for a second without another call.
   */
  readonly replaceRefusals?: (sql: SqlExecutor) => Promise<ReadonlyMap<string, string>>;
  /**
   * Returns the problems that fail `microcluster migration check` and the dry run of an upgrade, by table. The
   * generator rejects a migration that causes one.
   *
   * @param manager has the application's entities, and a scratch database with the result of the migrations
   * @param classes the application's providers and controllers, which have no instances yet
   */
  readonly checkSchema?: (
    manager: EntityManager,
    classes: readonly Type[],
  ) => Promise<ReadonlyMap<string, string>>;
  /**
   * Returns notes that `microcluster migration generate` prints with a new migration.
   *
   * @param manager has the application's entities, and a scratch database with the result of the earlier migrations
   */
  readonly migrationNotes?: (manager: EntityManager) => Promise<readonly string[]>;
}

type FeatureHook =
  | 'beforeMigrations'
  | 'beforeRestore'
  | 'restoreNotices'
  | 'afterImport'
  | 'replaceRefusals'
  | 'checkSchema'
  | 'migrationNotes';

/** A validated feature, with the defaults filled in. */
export type Feature = {
  readonly [Key in Exclude<keyof FeatureOptions, FeatureHook>]-?: NonNullable<FeatureOptions[Key]>;
} & { readonly [Key in FeatureHook]?: FeatureOptions[Key] | undefined };

/** The number of migrations of each feature, by name. */
export type FeatureVersions = ReadonlyMap<string, number>;

const isFunction = (value: unknown): boolean => typeof value === 'function';

const optionsSchema = z.strictObject({
  name: z
    .string()
    .regex(/^[a-z@][a-z\d@/._-]{0,63}$/, 'must be 1 to 64 lowercase letters, digits or @/._-'),
  migrations: z
    .array(z.custom<ExternalUpdate>(isFunction, 'must be a function or a migration class'))
    .default([]),
  entities: z
    .array(
      z.custom<Feature['entities'][number]>(
        (value) => Object(value) === value,
        'must be an entity class or an EntitySchema',
      ),
    )
    .default([]),
  restore: z.enum(['replace', 'keep']).default('replace'),
  excludeFromBackup: z.array(z.string()).default([]),
  exemptFromMemoryLimit: z.array(z.string()).default([]),
  exemptUpdates: z.array(z.string()).default([]),
  beforeMigrations: z
    .custom<Feature['beforeMigrations']>(isFunction, 'must be a function')
    .optional(),
  beforeRestore: z.custom<Feature['beforeRestore']>(isFunction, 'must be a function').optional(),
  restoreNotices: z.custom<Feature['restoreNotices']>(isFunction, 'must be a function').optional(),
  afterImport: z.custom<Feature['afterImport']>(isFunction, 'must be a function').optional(),
  replaceRefusals: z
    .custom<Feature['replaceRefusals']>(isFunction, 'must be a function')
    .optional(),
  checkSchema: z.custom<Feature['checkSchema']>(isFunction, 'must be a function').optional(),
  migrationNotes: z.custom<Feature['migrationNotes']>(isFunction, 'must be a function').optional(),
});

/** @throws TypeError that lists every invalid option */
export function parseFeature(options: FeatureOptions): Feature {
  const result = optionsSchema.safeParse(options);
  if (result.success) return result.data;
  const problems = result.error.issues.map(({ path, message }) =>
    path.length === 0 ? message : `${path.join('.')}: ${message}`,
  );
  throw new ConfigurationError(
    `Invalid options of MicroclusterModule.forFeature(): ${problems.join('; ')}`,
  );
}

/** The features of an application. */
export class Features {
  /** In the order of their names, so that the order of imports does not matter. */
  readonly all: readonly Feature[];

  /**
   * @param declared may contain the same feature several times
   * @param classes the application's providers and controllers, for `checkSchema`
   * @throws TypeError if two different features have the same name
   */
  constructor(
    declared: readonly Feature[] = [],
    readonly classes: readonly Type[] = [],
  ) {
    const byName = new Map<string, Feature>();
    for (const feature of declared) {
      if (!isDeepStrictEqual(byName.get(feature.name) ?? feature, feature)) {
        throw new ConfigurationError(
          `Two calls of MicroclusterModule.forFeature() declare the feature "${feature.name}" differently. Rename ` +
            'one feature, or check that the library is installed only once',
        );
      }
      byName.set(feature.name, feature);
    }
    this.all = [...byName.values()].toSorted((a, b) => (a.name < b.name ? -1 : 1));
  }

  get versions(): FeatureVersions {
    return new Map(this.all.map(({ name, migrations }) => [name, migrations.length]));
  }
}
