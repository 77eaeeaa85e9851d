/** The tables of the entities, as the cluster and as the server name them. */
import type { DataSource, EntityMetadata } from 'typeorm';
import { requireApi } from '../../compat/require-api.js';
import { isSameName, named } from '../migration-generator/schema-model.js';
import type { SchemaObject } from '../../database/copy/contents.js';
import { TABLE_REGISTRY } from '../../database/tables/table-registry.js';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import type { CatalogTable, ServerTable } from './catalog.js';

export type ColumnMetadata = EntityMetadata['columns'][number];

export interface EntityTable {
  readonly name: string;
  /** The stored columns of all entities that use the table. */
  readonly columns: readonly ColumnMetadata[];
  /** The metadata for the server, which can have a schema, a shortened name and other types. */
  readonly remote: EntityMetadata;
}

/** Includes join tables and closure tables, but not views. */
export function entityTables(
  application: DataSource,
  server: DataSource,
  exclude: readonly string[],
): EntityTable[] {
  const tables: (EntityTable & { columns: ColumnMetadata[] })[] = [];
  const pairs = application.entityMetadatas.map((entity, at) => {
    const remote = server.entityMetadatas[at];
    requireApi(remote?.tableType === entity.tableType, 'typeorm', 'the order of entityMetadatas');
    return { entity, remote };
  });
  // The entity that defines a table comes before those that only use it.
  pairs.sort((a, b) => rank(a.entity) - rank(b.entity));
  for (const { entity, remote } of pairs) {
    const { tableName: name, tableType } = entity;
    if (tableType === 'view' || !TABLE_REGISTRY.isApplicationTable(name)) continue;
    const table = named(tables, name) ?? { name, remote, columns: [] };
    if (!tables.includes(table)) tables.push(table);
    for (const column of entity.columns) {
      const isKnown = table.columns.some((it) => it.databaseName === column.databaseName);
      if (!isKnown && !column.isVirtualProperty) table.columns.push(column);
    }
  }
  if (tables.length === 0) throw new InvalidValueError('The application has no entities.');
  const unknown = exclude.find((name) => named(tables, name) === undefined);
  if (unknown !== undefined) {
    throw new InvalidValueError(
      `Cannot exclude ${unknown}, because no entity has this table. The tables are: ${tables.map(({ name }) => name).join(', ')}.`,
    );
  }
  return tables.filter((table) => !exclude.some((name) => isSameName(name, table.name)));
}

function rank({ tableType, synchronize, isJunction }: EntityMetadata): number {
  return tableType === 'entity-child' || !synchronize ? 2 : Number(isJunction);
}

/** @throws InvalidValueError if the cluster lacks the table, or a column of its entities */
export function clusterTableOf(
  schema: readonly SchemaObject[],
  { name, columns }: EntityTable,
  stored: CatalogTable,
): SchemaObject {
  const table = schema.find((it) => it.type === 'table' && isSameName(it.name, name));
  const missing = columns.find(({ databaseName }) => !named(stored.columns, databaseName));
  if (table !== undefined && missing === undefined) return table;
  throw new InvalidValueError(
    `The cluster lacks the ${table ? `column ${name}.${missing?.databaseName}` : `table ${name}`}. Generate the migration and restart the members, or pass --exclude ${name}.`,
  );
}

export function serverTableOf(
  catalog: readonly ServerTable[],
  { schema, tableName }: EntityMetadata,
): ServerTable | undefined {
  const candidates = catalog.filter((it) =>
    schema && it.schema ? it.schema === schema : it.isVisible,
  );
  return findOnServer(candidates, tableName);
}

/** @throws InvalidValueError if the entities of one table have different tables on the server */
export function onlySourceOf(
  catalog: readonly ServerTable[],
  { name, remote }: EntityTable,
  server: DataSource,
): ServerTable | undefined {
  const entities = server.entityMetadatas.filter((it) =>
    isSameName(it.tableName, remote.tableName),
  );
  const sources = [...new Set(entities.flatMap((it) => serverTableOf(catalog, it) ?? []))];
  if (sources.length <= 1) return sources[0];
  throw new InvalidValueError(
    `The tables ${sources.map(({ path }) => path).join(' and ')} would become the one table ${name}, because the cluster has no schemas. Rename one of them.`,
  );
}

/** PostgreSQL truncates a name to 63 bytes, and MySQL can ignore its case. */
export function findOnServer<T extends { readonly name: string }>(
  list: readonly T[],
  name: string,
): T | undefined {
  const truncated = Buffer.from(name)
    .toString('utf8', 0, 63)
    .replace(/\uFFFD$/, '');
  return list.find((it) => it.name === name) ?? named(list, name) ?? named(list, truncated);
}
