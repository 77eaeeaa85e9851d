/** Reports the options of entities that mean something else on SQLite. */
import {
  type DataSource,
  type EntityMetadata,
  getMetadataArgsStorage,
  InstanceChecker,
} from 'typeorm';
import { foldName } from '../../sql/sql-names.js';
import { DqliteError } from '../../errors/index.js';
import { rulesOf } from './value-rules.js';

/** @throws DqliteError `MISUSE` if a constraint would not be enforced, or if queries would read other rows */
export function checkEntities(dataSource: DataSource): void {
  rejectMergedTables(dataSource);
  const exclusive = dataSource.entityMetadatas.find(hasExclusion);
  if (exclusive !== undefined) {
    throw new DqliteError('MISUSE', {
      what: `The exclusion constraint of ${exclusive.name}`,
      reason:
        'SQLite cannot enforce it; remove it, and check the condition in a trigger or in a transaction',
    });
  }
}

/** Several entities may map one table. But SQLite has no schemas, and ignores the letter case of a table's name. */
function rejectMergedTables(dataSource: DataSource): void {
  const { dialect } = rulesOf(dataSource);
  const pathOf = ({ schema = 'public', tableName }: EntityMetadata): string =>
    (dialect === 'mysql' ? '' : `${schema}.`) +
    (dialect === 'sqlite' ? foldName(tableName) : tableName);
  const owners = new Map<string, EntityMetadata>();
  for (const entity of dataSource.entityMetadatas) {
    // Skip a child, which has the table of its parent.
    if (entity.tableType === 'entity-child') continue;
    const owner = owners.get(foldName(entity.tableName)) ?? entity;
    owners.set(foldName(entity.tableName), owner);
    if (pathOf(owner) === pathOf(entity)) continue;
    throw new DqliteError('MISUSE', {
      what: `The tables ${pathOf(owner)} of ${owner.name} and ${pathOf(entity)} of ${entity.name}`,
      reason:
        'they would become one table, because SQLite has no schemas and ignores the case of names; rename one of them',
    });
  }
}

/** TypeORM builds the metadata of exclusion constraints only for its PostgreSQL driver. */
function hasExclusion({ dataSource, inheritanceTree, name }: EntityMetadata): boolean {
  const hasSchemaWithOne = Object.values(dataSource.options.entities ?? []).some(
    (it) =>
      InstanceChecker.isEntitySchema(it) &&
      it.options.name === name &&
      it.options.exclusions?.length,
  );
  return hasSchemaWithOne || getMetadataArgsStorage().filterExclusions(inheritanceTree).length > 0;
}
