/** Finds the differences between the entities and the database that make statements fail. */
import type { EntityMetadata } from 'typeorm';
import { foldName } from '../sql/sql-literals.js';

export interface EntityMismatch {
  readonly problem: string;
  readonly repair: string;
}

type Query = (sql: string, parameters: string[]) => Promise<readonly (readonly unknown[])[]>;

interface StoredColumn {
  readonly name: string;
  /** Whether an insert fails without a value for it. */
  readonly isRequired: boolean;
}

/** Reading `sqlite_master` makes the connection notice another member's migration. SQLite fills in a row ID itself. */
const COLUMNS = `SELECT t.value, c.name,
    c."notnull" AND c.hidden = 0 AND upper(coalesce(c.dflt_value, 'NULL')) = 'NULL'
      AND (c.pk = 0 OR EXISTS (SELECT 1 FROM pragma_index_list(t.value) WHERE origin = 'pk'))
  FROM json_each(?) AS t, pragma_table_xinfo(t.value) AS c
  WHERE EXISTS (SELECT 1 FROM sqlite_master)`;
const IMPLICIT_COLUMNS = ['rowid', 'oid', '_rowid_'];
const GENERATE = 'To generate it in the project, run: npm run migration:generate -- NAME';
const ADD_MIGRATION = `This version of the application lacks a migration. ${GENERATE}`;

/** Runs at most two queries, which read no rows of the tables. */
export async function findEntityMismatches(
  entities: readonly EntityMetadata[],
  query: Query,
): Promise<EntityMismatch[]> {
  const views = entities.filter(({ tableType }) => tableType === 'view');
  const tables = entities.filter(({ tableType }) => tableType !== 'view');
  return [
    ...(await mismatchesOf(tables, query)),
    // Ignore errors of views. SQLite cannot list the columns of a view whose table is missing, which must not hide the table.
    ...(await mismatchesOf(views, query).catch(() => [])),
  ];
}

async function mismatchesOf(
  entities: readonly EntityMetadata[],
  query: Query,
): Promise<EntityMismatch[]> {
  const tables = Map.groupBy(entities, ({ tableName }) => foldName(tableName));
  if (tables.size === 0) return [];
  const rows = await query(COLUMNS, [JSON.stringify([...tables.keys()])]);
  const columns = Map.groupBy(rows, ([table]) => String(table));
  return [...tables].flatMap(([table, own]) =>
    compare(
      own,
      (columns.get(table) ?? []).map(([, name, isRequired]) => ({
        name: String(name),
        isRequired: Boolean(isRequired),
      })),
    ),
  );
}

/** @param entities all entities of one table, such as a parent and its children */
function compare(
  entities: readonly EntityMetadata[],
  stored: readonly StoredColumn[],
): EntityMismatch[] {
  const entity = entities.find(({ tableType }) => tableType !== 'entity-child');
  if (entity === undefined) return [];
  const table = `${entity.tableType === 'view' ? 'view' : 'table'} "${entity.tableName}"`;
  if (stored.length === 0) {
    const problem = `The database lacks the ${table} of the entity ${entity.name}`;
    return [{ problem, repair: ADD_MIGRATION }];
  }
  const declared = entities
    .flatMap(({ columns }) => columns)
    .filter(({ isVirtualProperty }) => !isVirtualProperty)
    .map(({ databaseName }) => databaseName);
  const missing = without(declared, [...stored.map(({ name }) => name), ...IMPLICIT_COLUMNS]);
  const required = stored.filter(({ isRequired }) => isRequired).map(({ name }) => name);
  const unmapped = without(required, declared);
  const found: EntityMismatch[] = [];
  if (missing.length > 0) {
    found.push({
      problem: `The ${table} lacks the ${describeColumns(missing)} of the entity ${entity.name}`,
      repair: ADD_MIGRATION,
    });
  }
  // Allow unmapped columns with `synchronize: false`, because such an entity may map only those that it reads.
  if (unmapped.length > 0 && entities.some(({ synchronize }) => synchronize)) {
    found.push({
      problem: `The entity ${entity.name} cannot be inserted: it lacks the ${describeColumns(unmapped)}, which the ${table} declares as NOT NULL without a default`,
      repair: `If a pending contract migration removes the requirement, finish the upgrade. Otherwise, a migration is missing. ${GENERATE}`,
    });
  }
  return found;
}

function without(names: readonly string[], others: readonly string[]): string[] {
  const excluded = new Set(others.map(foldName));
  return [...new Set(names)].filter((name) => !excluded.has(foldName(name)));
}

function describeColumns(names: readonly string[]): string {
  return `column${names.length === 1 ? '' : 's'} ${names.map((name) => `"${name}"`).join(', ')}`;
}
