/** Derives the `watchTable()` lines that the tools suggest from the entities. */
import type { DataSource, EntityManager } from 'typeorm';
import { foldName, quoteName } from './row-keys.js';
import { readTables, watchedColumns, type StoredTable } from './triggers.js';
import { describeCall } from './watch-table.js';

const IMPORTS =
  "import { expand } from '@microcluster/nest'; import { watchTable } from '@microcluster/services/changes';";

/** Says how to watch the table `name`, which is `table` if it exists. */
export function describeNewWatch(
  dataSource: DataSource,
  name: string,
  table: StoredTable | undefined,
): string {
  const { key, values } = columnsOf(dataSource, name);
  const columns = values.length > 0 ? values : key;
  const line = `expand(${describeCall(name, columns)})`;
  const steps = `Add these imports: ${IMPORTS} Leave out the columns that a handler writes, and append this line to the migrations: ${line},`;
  if (table === undefined) return `Add the migration that creates the table. ${steps}`;
  if (missingFrom(table, columns).length === 0) return steps;
  return `Add the migration that creates the entity's new columns. ${steps}`;
}

/** The feature's notes for `migration generate`: the new columns that a watch with `columns` would ignore. */
export async function migrationNotes(manager: EntityManager): Promise<string[]> {
  const tables = await readTables(manager.query.bind(manager));
  return [...tables.values()].flatMap((table) => {
    const watched = watchedColumns(table);
    const added = missingFrom(table, columnsOf(manager.dataSource, table.name).values);
    if (watched === undefined || added.length === 0) return [];
    const line = `expand(${describeCall(table.name, [...watched, ...added])})`;
    return `The watch of the table ${quoteName(table.name)} ignores updates of the new column ${added.map(quoteName).join(' and ')}. To include them, unless a handler writes them, append this line to the migrations: ${line},`;
  });
}

/**
 * The database names of the columns of all entities of a table, which are several with single-table inheritance.
 * `values` omits the key, which always counts, and the columns that a handler's update could change as a side effect.
 */
function columnsOf(dataSource: DataSource, table: string): { key: string[]; values: string[] } {
  const columns = dataSource.entityMetadatas
    .filter(({ tableName }) => foldName(tableName) === foldName(table))
    .flatMap((entity) => entity.columns)
    .filter((column) => !column.isVirtualProperty);
  const namesOf = (list: typeof columns) => [...new Set(list.map((it) => it.databaseName))];
  const key = namesOf(columns.filter((it) => it.isPrimary));
  const automatic = namesOf(
    columns.filter((it) => it.isUpdateDate || it.isVersion || it.onUpdate || it.asExpression),
  );
  return { key, values: namesOf(columns).filter((it) => ![...key, ...automatic].includes(it)) };
}

function missingFrom(table: StoredTable, columns: readonly string[]): string[] {
  const stored = table.columns.map(({ name }) => foldName(name));
  return columns.filter((column) => !stored.includes(foldName(column)));
}
