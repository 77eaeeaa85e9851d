/**
 * The triggers of a watched table. Generated migrations contain their text and expect it unchanged, so that text is a
 * stored format.
 */
import { foldName, keySql, quoteName, quoteText } from './row-keys.js';

export const LOG = 'cluster_changes';
const EVENTS = ['insert', 'update', 'key', 'delete'] as const;
export const TRIGGER_COUNT = EVENTS.length;

/** Marks a condition that `watch-table.ts` derives from the table's columns. */
const ALL_COLUMNS = '/* all columns */';
/** Indents a line as a generated migration shows it. */
const NEW_LINE = '\n      ';

/** An ordinary table, with the triggers that write to the log. */
export interface StoredTable {
  readonly name: string;
  /** Its row in `sqlite_master`. A rebuild changes it. */
  readonly id: number;
  readonly key: readonly string[];
  readonly columns: readonly { readonly name: string; readonly isGenerated: boolean }[];
  /** The CREATE statements, by name. */
  readonly triggers: Readonly<Record<string, string>>;
}

export type Query = (sql: string, parameters: string[]) => Promise<readonly unknown[]>;

/** A condition for the rows of `sqlite_master` that are the log's triggers on `table`. */
export function isTriggerOn(table: string): string {
  return `type = 'trigger' AND name GLOB '${LOG}_*_*' AND tbl_name = ${table} COLLATE NOCASE`;
}

const TABLES = `SELECT json_object('name', name, 'id', id, 'triggers', json(triggers), 'columns', json(
    (SELECT json_group_array(json_array(c.name, c.pk, c.hidden)) FROM pragma_table_xinfo(t.name) AS c))) AS json
  FROM (SELECT name, rowid AS id,
      (SELECT json_group_object(name, sql) FROM sqlite_master WHERE ${isTriggerOn('m.name')}) AS triggers
    FROM sqlite_master AS m WHERE type = 'table' AND rootpage > 0 AND lower(name) IN (
      SELECT value FROM json_each(?) UNION ALL SELECT lower(tbl_name) FROM sqlite_master WHERE ${isTriggerOn('tbl_name')})) AS t`;

/** Reads the tables among `names` that exist, and every table that has one of the triggers. @returns them by folded name */
export async function readTables(
  query: Query,
  names: readonly string[] = [],
): Promise<Map<string, StoredTable>> {
  const rows = (await query(TABLES, [JSON.stringify(names.map(foldName))])) as { json: string }[];
  return new Map(
    rows.map(({ json }) => {
      const table: Omit<StoredTable, 'columns' | 'key'> & {
        columns: [name: string, keyPosition: number, hidden: number][];
      } = JSON.parse(json);
      const key = table.columns
        .filter(([, position]) => position > 0)
        .toSorted((a, b) => a[1] - b[1])
        .map(([name]) => name);
      const columns = table.columns.map(([name, , hidden]) => ({ name, isGenerated: hidden > 0 }));
      return [foldName(table.name), { ...table, key, columns }];
    }),
  );
}

export function triggerNames(table: string): string[] {
  return EVENTS.map((event) => triggerName(table, event));
}

export function triggerName(table: string, event: (typeof EVENTS)[number]): string {
  return `${LOG}_${foldName(table)}_${event}`;
}

/** @returns the CREATE statements by name. Without `columns`, every update is logged, even one that changes nothing. */
export function triggersOf(table: StoredTable, columns?: readonly string[]): Map<string, string> {
  return new Map([
    trigger(table, 'insert', ['new']),
    trigger(table, 'update', ['new'], columns && differs(columns)),
    trigger(table, 'key', ['old', 'new'], differs(table.key)),
    trigger(table, 'delete', ['old']),
  ]);
}

/** The update trigger that logs a change of any current column, and ignores equal values. */
export function allColumnsTrigger(table: StoredTable): string {
  const columns = table.columns.filter((it) => !it.isGenerated).map(({ name }) => name);
  return trigger(table, 'update', ['new'], `${ALL_COLUMNS} ${differs(columns)}`)[1];
}

/** The option `columns` with which the stored update trigger was created. */
export function watchedColumns({ triggers }: StoredTable): string[] | undefined {
  // Match only the suffix, because the trigger of a renamed table keeps the table's old name.
  const [, sql = ''] = Object.entries(triggers).find(([name]) => name.endsWith('_update')) ?? [];
  const names = Array.from(sql.matchAll(/\bold\."((?:[^"]|"")*)" IS NOT new\./g), ([, name = '']) =>
    name.replaceAll('""', '"'),
  );
  return names.length === 0 || hasAllColumnsMark(sql) ? undefined : names;
}

export function hasAllColumnsMark(sql = ''): boolean {
  return sql.includes(ALL_COLUMNS);
}

/** The names of the triggers that the table lacks, or that do not fit its name, key or columns. */
export function faultyTriggers(table: StoredTable): string[] {
  const expected = triggersOf(table, watchedColumns(table));
  const update = triggerName(table.name, 'update');
  if (hasAllColumnsMark(table.triggers[update])) expected.set(update, allColumnsTrigger(table));
  return [...expected]
    .filter(([name, sql]) => comparable(table.triggers[name] ?? '') !== comparable(sql))
    .map(([name]) => name);
}

export function comparable(sql: string): string {
  return foldName(sql).replaceAll(/\s+/g, ' ');
}

function trigger(
  { name: table, key }: StoredTable,
  event: (typeof EVENTS)[number],
  rows: readonly string[],
  condition?: string,
): [name: string, sql: string] {
  const name = triggerName(table, event);
  const verb = event === 'key' ? 'UPDATE' : event.toUpperCase();
  const source = quoteText(foldName(table));
  const inserts = rows.map(
    (row) => `INSERT INTO ${LOG} (source, row_key) VALUES (${source}, ${keySql(row, key)});`,
  );
  const lines = [
    `CREATE TRIGGER ${quoteName(name)} AFTER ${verb} ON ${quoteName(table)}`,
    ...(condition === undefined ? [] : [`WHEN ${condition}`]),
    `BEGIN ${inserts.join(' ')} END`,
  ];
  return [name, lines.join(NEW_LINE)];
}

/** A column's own collation could hide a change of letter case. */
function differs(columns: readonly string[]): string {
  return columns
    .map((column) => `old.${quoteName(column)} IS NOT new.${quoteName(column)} COLLATE BINARY`)
    .join(`${NEW_LINE}OR `);
}
