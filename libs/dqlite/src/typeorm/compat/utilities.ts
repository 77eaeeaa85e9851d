/**
 * Helpers that TypeORM's own drivers use. Every import must also resolve on TypeORM 0.3, or Node would fail to load this
 * package before it could report the outdated version.
 */
import { type QueryRunner, TypeORMError } from 'typeorm';
import * as errors from 'typeorm/error/index.js';
import { RdbmsSchemaBuilder } from 'typeorm/schema-builder/RdbmsSchemaBuilder.js';

export { ApplyValueTransformers } from 'typeorm/util/ApplyValueTransformers.js';
export { DateUtils } from 'typeorm/util/DateUtils.js';

export function namedPlaceholdersError(): Error {
  return new errors.NamedPlaceholdersNotSupportedError();
}

/** Like TypeORM's helper, whose module is missing in 0.3. */
export function validateIsolationLevel(
  supported: readonly string[],
  level: string | undefined,
): void {
  if (level && !supported.includes(level))
    throw new TypeORMError(`${level} isolation level is not supported`);
}

/**
 * Creates TypeORM's metadata table if an entity is a view or has a generated column. Generated migrations write to that
 * table, so call this before you run one without TypeORM's `MigrationExecutor`.
 */
export function createMetadataTable(runner: QueryRunner): Promise<void> {
  return new RdbmsSchemaBuilder(runner.dataSource).createMetadataTableIfNecessary(runner);
}
