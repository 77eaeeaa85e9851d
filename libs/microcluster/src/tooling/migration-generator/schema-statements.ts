/** Writes the statements that turn one schema into another. */
import { impliedFormat, textOf } from '@microcluster/dqlite/internal';
import { quoteAlways, quoteText } from '../../database/sql/sql-literals.js';
import {
  clauseOf,
  columnsOnlyIn,
  commonTables,
  isRequired,
  isSameName,
  mentions,
  named,
  rowidColumn,
  viewQuery,
  without,
  withoutRowidOption,
  type Clause,
  type Column,
  type DependentObject,
  type SchemaModel,
  type TableModel,
} from './schema-model.js';

/** ADD COLUMN accepts any other default only while the table is empty. */
const LITERAL = /^(?:[+-]?[\d.]+(?:e[+-]?\d+)?|x?'(?:[^']|'')*'|true|false)$/i;
/** Indents a definition as the migration's file shows it. */
const NEW_LINE = '\n      ';

/** @param metadataTable the table in which TypeORM records views and generated columns */
export function schemaStatements(
  from: SchemaModel,
  to: SchemaModel,
  metadataTable: string,
): string[] {
  const dropped = droppedObjects(from, to);
  const created = without(to.objects, without(from.objects, dropped));
  const ofType = (list: DependentObject[], ...types: string[]): DependentObject[] =>
    types.flatMap((type) => list.filter((it) => it.type === type));
  return [
    ...ofType(dropped, 'trigger', 'view', 'index').map(dropStatement),
    ...to.tables.filter(({ name }) => !named(from.tables, name)).map(createTable),
    ...commonTables(from, to).flatMap((pair) => alterTable(...pair) ?? rebuildTable(...pair)),
    ...ofType(created, 'index', 'view', 'trigger').map(({ sql }) => sql),
    ...metadataStatements(from, to, quoteAlways(metadataTable)),
  ];
}

/** The names of the tables whose change ALTER TABLE cannot make. */
export function rebuiltTables(from: SchemaModel, to: SchemaModel): string[] {
  return commonTables(from, to)
    .filter((pair) => alterTable(...pair) === undefined)
    .map(([{ name }]) => name);
}

/** The objects that the statements drop, including those that they create again. */
export function droppedObjects(from: SchemaModel, to: SchemaModel): DependentObject[] {
  return withDependents(from, without(from.objects, to.objects), rebuiltTables(from, to));
}

export function dropStatement({ type, name }: Pick<DependentObject, 'type' | 'name'>): string {
  return `DROP ${type.toUpperCase()} ${quoteAlways(name)}`;
}

/** ALTER TABLE fails while any view or trigger refers to something that is missing. */
function withDependents(
  schema: SchemaModel,
  dropped: DependentObject[],
  tables: readonly string[],
): DependentObject[] {
  const missing = [...tables, ...dropped.map(({ name }) => name)];
  const more = without(schema.objects, dropped).filter(({ type, table, sql }) =>
    missing.some((name) => (type === 'index' ? isSameName(table, name) : mentions(sql, name))),
  );
  return more.length === 0 ? dropped : withDependents(schema, [...dropped, ...more], tables);
}

function createTable({ name, columns, clauses, options }: TableModel): string {
  const definitions = [
    ...columns.map((column) => columnDefinition(column, clauses)),
    ...clauses.filter(({ owner }) => owner === undefined).map(({ sql }) => sql),
  ];
  // Put no line break before the closing parenthesis, or TypeORM overlooks a final check.
  const list = definitions.map((it) => NEW_LINE + it).join(',');
  return `CREATE TABLE ${quoteAlways(name)} (${list}) ${options.join(', ')}`.trimEnd();
}

function columnDefinition({ name, type }: Column, clauses: readonly Clause[]): string {
  const own = clauses.filter(({ owner }) => isSameName(owner, name));
  return [quoteAlways(name), type, ...own.map(({ sql }) => sql)].join(' ');
}

/** @returns `undefined` if the change needs a rebuild */
function alterTable(from: TableModel, to: TableModel): string[] | undefined {
  const [added, dropped] = [columnsOnlyIn(to, from), columnsOnlyIn(from, to)];
  const newClauses = without(to.clauses, from.clauses).map(asColumnClause);
  const isPartOf = (columns: Column[], { kind, owner = '' }: Clause): boolean =>
    kind !== 'primary key' && kind !== 'unique constraint' && named(columns, owner) !== undefined;
  const isPossible =
    from.options.join() === to.options.join() &&
    without(to.columns, from.columns).length === added.length &&
    without(from.clauses, to.clauses).every((it) => isPartOf(dropped, it)) &&
    newClauses.every((it) => isPartOf(added, it) && !writesEveryRow(it)) &&
    !added.some((column) => isRequired(to, column));
  if (!isPossible) return undefined;
  const alter = `ALTER TABLE ${quoteAlways(from.name)}`;
  return [
    ...generatedLast(to, added).map(
      (column) => `${alter} ADD COLUMN ${columnDefinition(column, newClauses)}`,
    ),
    ...generatedLast(from, dropped)
      .toReversed()
      .map(({ name }) => `${alter} DROP COLUMN ${quoteAlways(name)}`),
  ];
}

function generatedLast(table: TableModel, columns: readonly Column[]): Column[] {
  const generated = columns.filter(({ name }) => clauseOf(table, name, 'expression'));
  return [...without(columns, generated), ...generated];
}

/** ADD COLUMN accepts a foreign key only as a part of the column's definition. */
function asColumnClause(clause: Clause): Clause {
  if (clause.kind !== 'foreign key' || clause.columns.length > 1) return clause;
  const sql = clause.sql.replace(/ FOREIGN KEY \(".*?"\)(?= REFERENCES)/, '');
  return { ...clause, owner: clause.columns[0], sql };
}

function writesEveryRow({ kind, sql, value }: Clause): boolean {
  if (kind === 'default') return !LITERAL.test(textOf(value));
  return kind === 'expression' && sql.endsWith('STORED');
}

/** The procedure from SQLite's manual of ALTER TABLE. Foreign keys are off during migrations. */
function rebuildTable(from: TableModel, to: TableModel): string[] {
  const name = `temporary_${from.name}`;
  const [table, temporary] = [quoteAlways(from.name), quoteAlways(name)];
  const copied = to.columns
    .map((column) => column.name)
    .filter((column) => named(from.columns, column) && !clauseOf(to, column, 'expression'));
  // Copy the rowids, because a full-text index may refer to them.
  const hasRowids = [from, to].every((it) => withoutRowidOption(it) === undefined);
  const rowid =
    hasRowids && (rowidColumn(to) === undefined || copied.length === 0) ? ['_rowid_'] : [];
  const targets = [...rowid, ...copied.map(quoteAlways)].join(', ');
  const values = [...rowid, ...copied.map((column) => copiedValue(from, to, column))].join(', ');
  // Copy the counter, or the table would reuse the ids of deleted rows.
  const copyCounter =
    `INSERT INTO sqlite_sequence (name, seq)${NEW_LINE}` +
    `SELECT ${quoteText(name)}, seq FROM sqlite_sequence WHERE name = ${quoteText(from.name)}`;
  return [
    createTable({ ...to, name }),
    ...(to.clauses.some(({ sql }) => mentions(sql, 'AUTOINCREMENT')) ? [copyCounter] : []),
    `INSERT INTO ${temporary} (${targets})${NEW_LINE}SELECT ${values} FROM ${table}`,
    `DROP TABLE ${table}`,
    `ALTER TABLE ${temporary} RENAME TO ${table}`,
  ];
}

function copiedValue(from: TableModel, to: TableModel, column: string): string {
  const [was, is] = [from, to].map((table) =>
    impliedFormat(named(table.columns, column)?.type ?? ''),
  );
  const name = quoteAlways(column);
  // SQLite compares times as text, so they need the spelling that TypeORM writes.
  const isNewTime = is === 'datetime' && (was === 'text' || was === 'date');
  const fallback = replacementOfNull(from, to, column);
  const values = [
    ...(isNewTime ? [`strftime('%Y-%m-%d %H:%M:%f', ${name})`] : []),
    name,
    ...(fallback === undefined ? [] : [textOf(fallback.value)]),
  ];
  return values.length === 1 ? name : `coalesce(${values.join(', ')})`;
}

/** A column that becomes NOT NULL gets its default in place of NULL. */
export function replacementOfNull(
  from: TableModel,
  to: TableModel,
  column: string,
): Clause | undefined {
  const [was, is] = [from, to].map((table) => clauseOf(table, column, 'NOT NULL constraint'));
  return is && !was ? clauseOf(to, column, 'default') : undefined;
}

function metadataStatements(from: SchemaModel, to: SchemaModel, table: string): string[] {
  const [before, after] = [metadataRows(from), metadataRows(to)];
  const columns = '"type", "table", "name"';
  const statements = [
    ...[...before]
      .filter(([key, value]) => after.get(key) !== value)
      .map(([key]) => `DELETE FROM ${table} WHERE (${columns}) IS (${key})`),
    ...[...after]
      .filter(([key, value]) => before.get(key) !== value)
      .map(
        ([key, value]) =>
          `INSERT INTO ${table} (${columns}, "value")${NEW_LINE}VALUES (${key}, ${quoteText(value)})`,
      ),
  ];
  // Create the table here. The daemon does so only while an entity needs it, and this migration may outlive that entity.
  const create =
    `CREATE TABLE IF NOT EXISTS ${table} (${NEW_LINE}"type" varchar NOT NULL, "database" varchar, ` +
    '"schema" varchar, "table" varchar, "name" varchar, "value" text)';
  return statements.length === 0 ? [] : [create, ...statements];
}

/** The expressions of views and generated columns, by the SQL values that identify their rows. */
function metadataRows({ tables, objects }: SchemaModel): Map<string, string> {
  const rows = new Map<string, string>();
  for (const { type, name, sql, isFromEntity } of objects) {
    if (type !== 'view' || !isFromEntity) continue;
    rows.set(`'VIEW', NULL, ${quoteText(name)}`, viewQuery(sql));
  }
  for (const { name, clauses } of tables) {
    for (const { owner = '', value } of clauses.filter(({ kind }) => kind === 'expression')) {
      const key = `'GENERATED_COLUMN', ${quoteText(name)}, ${quoteText(owner)}`;
      rows.set(key, textOf(value));
    }
  }
  return rows;
}
