/** Reads the schema that a database has, and the one that the entities declare. */
import {
  createMetadataTable,
  following,
  impliedFormat,
  nameOf,
  parseSql,
} from '@microcluster/dqlite/internal';
import { Table, TableForeignKey, type EntityMetadata, type QueryRunner } from 'typeorm';
import { parseObjects } from '../../database/migrations/expand-check/schema-snapshot.js';
import { isVirtualTable, shadowTablesOf } from '../../database/copy/virtual-tables.js';
import type { SchemaObject } from '../../database/copy/contents.js';
import { foldName, quoteAlways } from '../../database/sql/sql-literals.js';
import type { SchemaHistory } from './schema-history.js';
import {
  clauseOf,
  ENTITY_MARK,
  GENERATED_NAME,
  isSameName,
  named,
  type Clause,
  type DependentObject,
  type SchemaModel,
  type TableModel,
} from './schema-model.js';
import { tableModel } from './table-model.js';

export interface DeclaredSchema extends SchemaModel {
  /** The tables, views and indexes that entities name but do not define, as with `synchronize: false`. */
  readonly unmanaged: readonly { readonly name: string }[];
}

export async function storedObjects(runner: QueryRunner): Promise<SchemaObject[]> {
  const rows: unknown = await runner.query(
    'SELECT type, name, tbl_name AS "table", sql FROM sqlite_master WHERE sql IS NOT NULL ORDER BY rowid',
  );
  return parseObjects(rows);
}

/** Leaves out virtual tables, which no entity can define. */
export async function readStoredSchema(
  runner: QueryRunner,
  isOwn: (name: string) => boolean,
): Promise<SchemaModel> {
  const all = (await storedObjects(runner)).filter(({ name }) => isOwn(name));
  const virtual = all.filter(isVirtualTable).flatMap((it) => [it, ...shadowTablesOf(it, all)]);
  const entityViews = await runner.getViews();
  const tables: TableModel[] = [];
  const objects: DependentObject[] = [];
  for (const { type, name, table, sql } of all.filter((it) => !virtual.includes(it))) {
    const isFromEntity =
      type === 'view'
        ? named(entityViews, name) !== undefined
        : GENERATED_NAME.test(name) || sql.includes(ENTITY_MARK);
    if (type === 'table') tables.push(tableModel(sql));
    else objects.push({ type, name, table, sql, isFromEntity });
  }
  return { tables, objects };
}

/** The schema that TypeORM would create for `entities` in an empty database. */
export async function readDeclaredSchema(
  runner: QueryRunner,
  entities: readonly EntityMetadata[],
  stored: SchemaModel,
  history: SchemaHistory,
): Promise<DeclaredSchema> {
  const { dataSource } = runner;
  // TypeORM reads this table for a generated column, but a migration function does not create it.
  await createMetadataTable(runner);
  const virtual = (await storedObjects(runner)).filter(isVirtualTable);
  const tables: TableModel[] = [];
  const objects: DependentObject[] = [];
  const unmanaged: { name: string }[] = [];
  const managers = entities.filter(({ tableType }) => tableType !== 'entity-child');
  for (const entity of managers) {
    const { tableName: name, expression = '' } = entity;
    const sharing = managers.filter(({ tableName }) => isSameName(tableName, name));
    // A join table that a migration has created for an unmanaged entity has more columns than its relation knows.
    const isLeftToMigrations =
      entity.isJunction && named(stored.tables, name) && sharing.some((it) => !it.synchronize);
    if (!entity.synchronize || isLeftToMigrations || named(virtual, name)) {
      unmanaged.push({ name });
    } else if (entity.tableType === 'view') {
      const query = typeof expression === 'string' ? expression : expression(dataSource).getQuery();
      const sql = `CREATE VIEW ${quoteAlways(name)} AS ${query.trim()}`;
      objects.push({ type: 'view', name, table: name, sql, isFromEntity: true });
    } else if (!named(tables, name)) {
      const table = sharedTable(
        entity,
        sharing.filter(({ synchronize }) => synchronize),
      );
      const [sql = '', ...indexes] = await createStatements(runner, () =>
        runner.createTable(table),
      );
      tables.push(await withStoredSpelling(runner, table, declaredTable(sql), stored, history));
      objects.push(...indexes.map((index) => declaredIndex(index, name)));
      unmanaged.push(...entity.indices.filter(({ synchronize }) => !synchronize));
    }
  }
  const { cache: options } = dataSource.options;
  if (options)
    unmanaged.push({ name: (options !== true && options.tableName) || 'query-result-cache' });
  const cache = await createStatements(runner, async () =>
    dataSource.queryResultCache?.synchronize(runner),
  );
  return { tables: [...tables, ...cache.map(declaredTable)], objects, unmanaged };
}

/** Entities can share a table, as a join table does with the entity that maps its other columns. The first one wins. */
function sharedTable(first: EntityMetadata, all: readonly EntityMetadata[]): Table {
  const { driver } = first.dataSource;
  const table = Table.create(first, driver);
  const union = <T>(lists: T[][], key: (item: T) => unknown): T[] =>
    lists.reduce((known, list) => [
      ...known,
      ...list.filter((it) => !known.some((other) => key(other) === key(it))),
    ]);
  const parts = all.map((entity) => Table.create(entity, driver));
  const keys = all.map((entity) =>
    entity.foreignKeys.map((it) => TableForeignKey.create(it, driver)),
  );
  const byName = <T extends { name?: string }>(listOf: (part: Table) => T[]): T[] =>
    union(parts.map(listOf), (it) => it.name);
  table.columns = byName((it) => it.columns);
  table.indices = byName((it) => it.indices);
  table.uniques = byName((it) => it.uniques);
  table.checks = byName((it) => it.checks);
  table.foreignKeys = union(keys, (it) => it.columnNames.join());
  return table;
}

/**
 * Describes the entities that expect a table of their own under a name that the framework or a library uses.
 *
 * @param entities those whose table is not the application's. An entity may map such a table on purpose.
 */
export async function describeTakenNames(
  runner: QueryRunner,
  entities: readonly EntityMetadata[],
): Promise<string[]> {
  const tables = (await storedObjects(runner)).filter(({ type }) => type === 'table');
  const isTaken = ({ tableName, columns }: EntityMetadata): boolean => {
    const table = named(tables, tableName);
    // Ignore a missing `core_` table, because the framework creates some on first use.
    if (table === undefined) return !foldName(tableName).startsWith('core_');
    const stored = tableModel(table.sql).columns;
    const lacksColumn = columns.some(
      (it) => !it.isVirtualProperty && !named(stored, it.databaseName),
    );
    return lacksColumn || isSameName(tableName, 'schemas');
  };
  return entities
    .filter((entity) => entity.synchronize && isTaken(entity))
    .map(
      ({ name, tableName }) =>
        `The entity ${name} cannot have the table ${quoteAlways(tableName)}, because the framework or a library uses ` +
        'that name. Choose another name. To read that table instead, set synchronize: false on the entity.',
    );
}

/** The CREATE statements that `work` would run. */
async function createStatements(runner: QueryRunner, work: () => Promise<void>): Promise<string[]> {
  runner.enableSqlMemory();
  try {
    await work();
    const statements = runner.getMemorySql().upQueries.map(({ query }) => query.trim());
    return statements.filter((sql) => sql.startsWith('CREATE'));
  } finally {
    runner.disableSqlMemory();
  }
}

function declaredTable(sql: string): TableModel {
  const table = tableModel(sql);
  const clauses = table.clauses.map((it) =>
    it.isFromEntity ? it : { ...it, sql: `${ENTITY_MARK} ${it.sql}`, isFromEntity: true },
  );
  return { ...table, clauses, options: table.options.map((it) => `${ENTITY_MARK} ${it}`) };
}

function declaredIndex(statement: string, table: string): DependentObject {
  const [nameNode] = following(parseSql(statement), 'INDEX');
  const name = nameOf(nameNode);
  // Put the mark after the name, because SQLite stores only the comments that follow it.
  const marked = `${statement.slice(0, nameNode?.end)} ${ENTITY_MARK}${statement.slice(nameNode?.end)}`;
  const sql = GENERATED_NAME.test(name) ? statement : marked;
  return { type: 'index', name, table, sql, isFromEntity: true };
}

/** Keeps the stored types and defaults that the driver accepts for the declared ones, such as `boolean` for `bool`. */
async function withStoredSpelling(
  runner: QueryRunner,
  wanted: Table,
  declared: TableModel,
  schema: SchemaModel,
  history: SchemaHistory,
): Promise<TableModel> {
  const stored = named(schema.tables, declared.name);
  const loaded = stored && (await runner.getTable(stored.name));
  if (stored === undefined || loaded === undefined) return declared;
  const typeIn = ({ columns }: Table, name: string): string | undefined => {
    const column = named(columns, name);
    return column && runner.dataSource.driver.createFullType(column);
  };
  const storedDefault = ({ kind, owner = '' }: Clause): Clause | undefined =>
    kind === 'default' &&
    named(loaded.columns, owner)?.default === named(wanted.columns, owner)?.default
      ? clauseOf(stored, owner, kind)
      : undefined;
  return {
    ...declared,
    columns: declared.columns.map((it) => {
      // The driver accepts `text` for a time, because earlier releases declared it so. Plain text needs a conversion.
      const format = history.formatOf(declared.name, it.name) ?? impliedFormat(it.type);
      const isNewTime =
        impliedFormat(it.type).startsWith('date') && format !== impliedFormat(it.type);
      const isSame = typeIn(loaded, it.name) === typeIn(wanted, it.name) && !isNewTime;
      return (isSame ? named(stored.columns, it.name) : undefined) ?? it;
    }),
    clauses: declared.clauses.map((it) => storedDefault(it) ?? it),
  };
}
