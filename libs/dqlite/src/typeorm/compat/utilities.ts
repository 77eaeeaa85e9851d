/** Helpers that TypeORM's own drivers use, but that its entry point does not export. */
import type { QueryRunner } from 'typeorm';
import { RdbmsSchemaBuilder } from 'typeorm/schema-builder/RdbmsSchemaBuilder.js';

export { validateIsolationLevel } from 'typeorm/driver/validate-isolation-level.js';
export { ApplyValueTransformers } from 'typeorm/util/ApplyValueTransformers.js';

/**
 * Creates TypeORM's metadata table if an entity is a view or has a generated column. Generated migrations write to that
 * table, so call this before you run one without TypeORM's `MigrationExecutor`.
 */
export function createMetadataTable(runner: QueryRunner): Promise<void> {
  return new RdbmsSchemaBuilder(runner.dataSource).createMetadataTableIfNecessary(runner);
}
