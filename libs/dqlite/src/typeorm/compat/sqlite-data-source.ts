/** Installs our driver in TypeORM's `DataSource`, and takes over the building of entity metadata. */
import { isDeepStrictEqual } from 'node:util';
import { DataSource, type EntityMetadata } from 'typeorm';
import type { BaseDataSourceOptions } from 'typeorm/data-source/BaseDataSourceOptions.js';
import type { SqlEngine } from '../../engine/engine.js';
import { DqliteError } from '../../errors/index.js';
import { checkEntities } from '../values/entity-checks.js';
import { rulesOf, type ValueRules } from '../values/value-rules.js';
import { allowBigintKeys } from './bigint-json.js';
import { overrideBuilders, patchBuilders } from './builder-overrides.js';
import { checkBehavior, checkMembers, POSE_AS_SQLITE } from './check.js';
import { indexLoadedSubjects } from './loaded-subjects.js';
import { PooledDriver } from './pooled-driver.js';

/** The first data source applies these to TypeORM, for the whole process. */
const pendingPatches = [patchBuilders, allowBigintKeys, indexLoadedSubjects];

/** The part of `DqliteDataSource` that depends on TypeORM's private API. */
export class SqliteDataSource extends DataSource {
  declare driver: PooledDriver;
  /** The data source whose entity metadata this one shares, if any. */
  protected metadataSource: SqliteDataSource | undefined;
  private metadataBuild: Promise<void> | undefined;

  /** @throws DqliteError `INCOMPATIBLE_DEPENDENCY` if the installed TypeORM lacks a private API that we use */
  constructor(
    options: Omit<BaseDataSourceOptions, 'type' | 'poolSize'>,
    engine: SqlEngine | (() => SqlEngine),
    rules: ValueRules,
  ) {
    checkMembers();
    super({ ...options, ...POSE_AS_SQLITE });
    this.driver = new PooledDriver(this, engine, rules);
    for (const patch of pendingPatches.splice(0)) patch();
    overrideBuilders(this);
  }

  override setOptions(options: Parameters<DataSource['setOptions']>[0]): this {
    if ('portedFrom' in options && options.portedFrom !== Reflect.get(this.options, 'portedFrom')) {
      const reason = 'the data source has already chosen its rules; pass it to the constructor';
      throw new DqliteError('MISUSE', { what: "Changing the option 'portedFrom'", reason });
    }
    this.metadataBuild = undefined;
    return super.setOptions(options);
  }

  /** Builds the metadata only once, because `initialize()` must not replace the metadata of existing repositories. */
  protected override async buildMetadatas(): Promise<void> {
    this.metadataBuild ??= this.buildMetadatasOnce();
    try {
      await this.metadataBuild;
    } catch (error) {
      this.metadataBuild = undefined;
      throw error;
    }
  }

  private async buildMetadatasOnce(): Promise<void> {
    if (this.metadataSource !== undefined) {
      await this.metadataSource.buildMetadatas();
      const { entityMetadatas, entityMetadatasMap } = this.metadataSource;
      Object.assign(this, { entityMetadatas, entityMetadatasMap });
      return;
    }
    await checkBehavior();
    await super.buildMetadatas();
    checkEntities(this);
    this.entityMetadatas.forEach(adaptEntity);
  }
}

/** Renames a subclass to `DataSource`. Libraries such as `typeorm-transactional` recognize a data source by that name. */
export function poseAsDataSource(subclass: { readonly prototype: DataSource }): void {
  Object.defineProperty(subclass, 'name', { value: DataSource.name });
}

/**
 * Rewrites an entity's metadata into the options that TypeORM understands on SQLite.
 *
 * @throws DqliteError `MISUSE` if the entity names a database
 */
function adaptEntity(entity: EntityMetadata): void {
  if (entity.database !== undefined) {
    throw new DqliteError('MISUSE', {
      what: `The entity ${entity.name}`,
      reason: `it names the database '${entity.database}', but a data source has only one; remove the option 'database'`,
    });
  }
  // Drop the schema, which SQLite lacks. With one, TypeORM omits the foreign keys from the table's migration.
  delete entity.schema;
  rulesOf(entity.dataSource).adaptEntity?.(entity);
  for (const column of entity.columns) {
    const strategy: unknown = column.generationStrategy;
    if (strategy === 'identity') {
      column.generationStrategy = 'increment';
      // Unlike a serial column, it accepts explicit values on PostgreSQL.
      column.generatedIdentity ??= 'BY DEFAULT';
    }
    if (column.type === 'set') column.isArray = true;
    // Use the synonym 'int8', because TypeORM converts generated keys of the type 'bigint' to strings.
    if (column.type === 'bigint' && column.isGenerated) column.type = 'int8';
    // Use PostgreSQL's empty array, '{}', which is also how TypeORM prints the empty object.
    if (column.isArray && isDeepStrictEqual(column.default, {})) column.default = '{}';
    // Normalize the string, because TypeORM compares it with the parsed JSON default, and would always find a difference.
    const { type, default: text } = column;
    if ((type === 'json' || type === 'jsonb') && typeof text === 'string') {
      column.default = (): string => `'${text}'`;
    }
  }
}
