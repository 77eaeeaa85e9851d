/** Gives the options of an entity the meaning that they have in the original database. */
import type { EntityMetadata } from 'typeorm';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { warnAboutIgnored } from '../../warn-once.js';
import type { PortedFrom } from '../value-type.js';
import { typeName } from './declarations.js';
import { correctEntity } from './functions.js';

export function adaptEntity(entity: EntityMetadata, database: PortedFrom): void {
  if (database === 'postgres') warnAboutPostgresOptions(entity);
  correctEntity(entity, database);
  for (const column of entity.columns) adaptColumn(column, database);
}

function adaptColumn(column: ColumnMetadata, database: PortedFrom): void {
  const type = typeName(column, database) ?? String(column.type);
  // Drop the option on other types, as the original database does. On SQLite, TypeORM would declare the column as text.
  if (type !== 'enum') delete column.enum;
  if (database === 'mysql' && /^(?:char|varchar|text|uuid|enum|simple-\w+)$/.test(type)) {
    column.collation ??= column.charset === 'binary' ? 'binary' : 'utf8mb4_0900_ai_ci';
  }
}

function warnAboutPostgresOptions(entity: EntityMetadata): void {
  const { name, tableMetadataArgs, uniques } = entity;
  if (tableMetadataArgs.materialized) {
    warnAboutIgnored(
      `The option 'materialized' of the view ${name}`,
      'SQLite computes a view for each query; store the rows in a table if they must not change',
    );
  }
  for (const { columns } of uniques.filter(({ deferrable }) => deferrable)) {
    warnAboutIgnored(
      `The option 'deferrable' of the unique constraint ${name}(${columns.map((it) => it.propertyPath).join(', ')})`,
      'SQLite checks the constraint at once, after each row',
    );
  }
}
