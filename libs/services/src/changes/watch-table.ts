/** The migration that watches a table, and the steps that keep its triggers right through later migrations. */
import { inspect } from 'node:util';
import { ConfigurationError, type SchemaUpdate, type SqlExecutor } from '@microcluster/nest';
import { z } from 'zod';
import { nameSchema, parse } from '../common/validation.js';
import { holdNewTables } from './cleanup-holds.js';
import { createEvictionTriggers, dropEvictionTriggers } from './evictions.js';
import { rememberKeys } from './migrated-keys.js';
import { discardKeys } from './reconciler-jobs.js';
import { foldName, quoteName } from './row-keys.js';
import {
  allColumnsTrigger,
  comparable,
  faultyTriggers,
  hasAllColumnsMark,
  LOG,
  readTables,
  triggerName,
  triggerNames,
  triggersOf,
  watchedColumns,
  type StoredTable,
} from './triggers.js';

export interface WatchTableOptions {
  /** The columns whose updates count, by their names in the database. Default: all, including those added later. */
  readonly columns?: readonly string[];
}

const optionsSchema = z.strictObject({
  columns: z
    .array(nameSchema(200), 'must be a list of names')
    .min(1, 'must not be empty. To ignore all updates, list only the primary key')
    .optional(),
});

/**
 * The tables that `watchTable()` has run for in a transaction of migrations. Their resets are logged at its end, because
 * an `expand` that writes a row must check all foreign keys while other members wait.
 */
const newlyWatched = new WeakMap<SqlExecutor, Set<string>>();

/**
 * Returns a migration that makes the database log the key of each inserted, updated and deleted row. A later call for
 * the same table replaces the options.
 *
 * @example
 * const migrations = [CreateDevices, expand(watchTable('devices', { columns: ['firmware'] }))];
 */
export function watchTable(table: string, options: WatchTableOptions = {}): SchemaUpdate {
  const name = parse(nameSchema(200), table, 'table name in watchTable()');
  const { columns } = parse(optionsSchema, options, 'options of watchTable()');
  const call = describeCall(name, columns);
  const migration: SchemaUpdate = async (sql) => {
    const tables = await readTables(sql.query.bind(sql), [name, LOG]);
    const stored = requireTable(tables, name);
    const triggers = triggersOf(
      stored,
      columns?.map((column) => requireColumn(stored, column)),
    );
    for (const old of new Set([...Object.keys(stored.triggers), ...triggers.keys()]))
      await sql.execute(`DROP TRIGGER IF EXISTS ${quoteName(old)}`);
    for (const statement of triggers.values()) await sql.execute(statement);
    newlyWatched.get(sql)?.add(foldName(name));
  };
  // Messages show a migration's name, and `microcluster dev` detects an edit by its text.
  Object.defineProperty(migration, 'name', { value: call });
  return Object.assign(migration, { toString: () => call, acceptedDrops: triggerNames(name) });
}

/** The source text of a call of {@link watchTable}. */
export function describeCall(table: string, columns?: readonly string[]): string {
  const names = columns?.map((column) => inspect(column)).join(', ');
  return `watchTable(${inspect(table)}${names === undefined ? '' : `, { columns: [${names}] }`})`;
}

/**
 * A table that is watched without `columns` has a condition that names all its columns, and a watched table may have
 * triggers that name its unique keys. Migrations see neither, so they can change columns and indexes. See DESIGN.md.
 */
export async function beforeMigrations(sql: SqlExecutor): Promise<() => Promise<void>> {
  const read = () => readTables(sql.query.bind(sql));
  const before = await read();
  const hold = await holdNewTables(sql);
  const watched = new Set<string>();
  newlyWatched.set(sql, watched);
  await dropEvictionTriggers(sql);
  const logRemovedKeys = new Map<string, Awaited<ReturnType<typeof rememberKeys>>>();
  for (const [source, table] of before) {
    if (table.key.length > 0) logRemovedKeys.set(source, await rememberKeys(sql, table));
    const update = triggerName(table.name, 'update');
    const triggers = triggersOf(table, watchedColumns(table));
    if (hasAllColumnsMark(table.triggers[update]))
      await replaceTrigger(sql, update, triggers.get(update) ?? '');
  }
  return async () => {
    const after = await read();
    await hold([...after.keys()].filter((source) => !before.has(source)));
    for (const [source, table] of after) {
      if (faultyTriggers(table).length > 0) continue;
      if (watchedColumns(table) === undefined)
        await replaceTrigger(sql, triggerName(source, 'update'), allColumnsTrigger(table));
      await createEvictionTriggers(sql, table);
      const old = before.get(source);
      const isContinuous = old?.id === table.id && faultyTriggers(old).length === 0;
      // Without a rebuild, the text differs only because a key column has a new name.
      if (!isContinuous && hasOtherKey(old, table)) await discardKeys(sql, source);
      // Record a reset, because rows may have changed while the triggers were absent, as they are during a rebuild.
      if (!isContinuous || watched.has(source))
        await sql.execute(`INSERT INTO ${LOG} (source, row_key) VALUES (?, NULL)`, [source]);
    }
    for (const [source, log] of logRemovedKeys) await log(after.get(source));
  };
}

/** Compares the columns that the triggers log. */
function hasOtherKey(old: StoredTable | undefined, table: StoredTable): boolean {
  const [was, is = ''] = [old, table].map((it) => it?.triggers[triggerName(table.name, 'insert')]);
  return was !== undefined && comparable(was) !== comparable(is);
}

async function replaceTrigger(sql: SqlExecutor, name: string, statement: string): Promise<void> {
  await sql.execute(`DROP TRIGGER ${quoteName(name)}`);
  await sql.execute(statement);
}

function requireTable(tables: ReadonlyMap<string, StoredTable>, name: string): StoredTable {
  const table = tables.get(foldName(name));
  if (!tables.has(LOG)) {
    throw new ConfigurationError(
      'watchTable() needs ClusterChangesModule.forRoot(). Add it to the imports. In a library, the name of the feature must also sort after "changes"',
    );
  }
  if (table === undefined) {
    throw new ConfigurationError(
      `there is no table ${quoteName(name)}. Use its name in the database, and put watchTable() after the migration that creates it. A view or a virtual table cannot be watched`,
    );
  }
  if (table.key.length === 0) {
    throw new ConfigurationError(
      `the table ${quoteName(name)} has no primary key, which identifies a changed row. Add one in an earlier migration`,
    );
  }
  return table;
}

function requireColumn({ name, columns }: StoredTable, column: string): string {
  const names = columns.map((it) => it.name);
  const found = names.find((it) => foldName(it) === foldName(column));
  if (found !== undefined) return found;
  throw new ConfigurationError(
    `the table ${quoteName(name)} has no column ${quoteName(column)}. Choose from ${names.map(quoteName).join(', ')}`,
  );
}
