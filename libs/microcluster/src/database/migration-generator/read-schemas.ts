/** Reads the schema that a database has, and the one that the entities declare. */
import { following, nameOf, parseSql } from '@microcluster/dqlite/internal';
import { Table, TableForeignKey, type EntityMetadata, type QueryRunner } from 'typeorm';
import { z } from 'zod';
import { isVirtualTable, shadowTablesOf } from '../schema/virtual-tables.js';
import type { SchemaObject } from '../schema/contents.js';
import { quoteAlways } from '../sql/sql-literals.js';
import {
  clauseOf,
  ENTITY_MARK,
  GENERATED_NAME,
  named,
  type Clause,
  type DependentObject,
  type SchemaModel,
  type TableModel,
} from './schema-model.js';
import { tableModel } from './table-model.js';

const objectRows = z.array(
  z.object({
    type: z.enum(['table', 'index', 'view', 'trigger']),
    name: z.string(),
    table: z.string(),
    sql: z.string(),
  }),
);

export interface DeclaredSchema extends SchemaModel {
  /** The tables, views and indexes that entities name but do not define, as with `synchronize: false`. */
  readonly unmanaged: readonly { readonly name: string }[];
}

export async function storedObjects(runner: QueryRunner): Promise<SchemaObject[]> {
  const rows: unknown = await runner.query(
    'SELECT type, name, tbl_name AS "table", sql FROM sqlite_master WHERE sql IS NOT NULL ORDER BY rowid',
  );
  return objectRows.parse(rows).map((row) => ({ kind: 'object', ...row }));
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
): Promise<DeclaredSchema> {
  const { dataSource } = runner;
  const virtual = (await storedObjects(runner)).filter(isVirtualTable);
  const tables: TableModel[] = [];
  const objects: DependentObject[] = [];
  const unmanaged: { name: string }[] = [];
  for (const entity of entities.filter(({ tableType }) => tableType !== 'entity-child')) {
    const { tableName: name, expression = '' } = entity;
    if (!entity.synchronize || named(virtual, name)) {
      unmanaged.push({ name });
    } else if (entity.tableType === 'view') {
      const query = typeof expression === 'string' ? expression : expression(dataSource).getQuery();
      const sql = `CREATE VIEW ${quoteAlways(name)} AS ${query.trim()}`;
      objects.push({ type: 'view', name, table: name, sql, isFromEntity: true });
    } else {
      const table = Table.create(entity, dataSource.driver);
      table.foreignKeys = entity.foreignKeys.map((it) =>
        TableForeignKey.create(it, dataSource.driver),
      );
      const [sql = '', ...indexes] = await createStatements(runner, () =>
        runner.createTable(table),
      );
      tables.push(await withStoredSpelling(runner, table, declaredTable(sql), stored));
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
  return { ...table, clauses };
}

function declaredIndex(statement: string, table: string): DependentObject {
  const [nameNode] = following(parseSql(statement), 'INDEX');
  const name = nameOf(nameNode);
  // SQLite stores only the comments that follow the name.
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
      const isSame = typeIn(loaded, it.name) === typeIn(wanted, it.name);
      return (isSame ? named(stored.columns, it.name) : undefined) ?? it;
    }),
    clauses: declared.clauses.map((it) => storedDefault(it) ?? it),
  };
}
