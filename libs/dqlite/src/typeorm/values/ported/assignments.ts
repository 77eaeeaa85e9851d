/** Converts the values that SQL expressions assign to columns, as in `increment()`, or rejects them. */
import { isDeepStrictEqual } from 'node:util';
import { quoteWithBackticks } from '../../../sql/sql-names.js';
import { contentsOf, type Nodes } from '../../../sql/sql-tree.js';
import { NOW } from '../column-types.js';
import { defaultInUtc, holdsTime, localLiteralOf } from '../defaults.js';
import { resolve } from '../expression-types.js';
import { keepExtractedType } from './json-values.js';
import { type Column, type Columns, type Scope, UNKNOWN } from '../scope.js';
import { selectedValues } from '../select-list.js';
import { serializedType } from './serialized.js';
import { CONVERTED, type StatementEditor } from '../statement-editor.js';
import { familyOf } from '../families.js';
import { operandSql } from './stored-forms.js';
import { branchesOf } from '../syntax.js';
import { isUtc, timestampSql } from '../times.js';
import { untranslated } from './untranslated.js';
import { raiseInvalid } from '../value-errors.js';
import {
  checked,
  type ComputedValue,
  type Declaration,
  needs,
  type ValueType,
} from '../value-type.js';

/**
 * @param previous SQL for the value that is replaced
 * @throws DqliteError `MISUSE` if the expression would give another value than in the original database
 */
export function convertAssignment(
  column: Column | undefined,
  expression: Nodes,
  previous: string,
  scope: Scope,
  editor: StatementEditor,
): void {
  const type = assignedType(column);
  if (column === undefined || type === undefined) return;
  const text = editor.textOf(expression);
  if (text === column.storedDefault?.()) {
    editor.replace(expression, defaultSql(type, text, editor));
    return;
  }
  for (const branch of branchesOf(expression)) {
    if (convertConstant(type, branch, editor)) continue;
    const literals = branch.flatMap((node) => (node.kind === 'number' ? [node.text] : []));
    if (scope.database === 'mysql' && type.declaration.type === 'json')
      keepExtractedType(branch, editor);
    const computed = { value: editor.editedTextOf(branch), previous, literals };
    const source = { ...resolve(branch, scope), sql: editor.textOf(branch) };
    editor.replace(branch, storedSql(type, source, computed, editor));
  }
  if (column.missingKey)
    editor.replace(expression, keySql(column, editor.editedTextOf(expression)));
}

function assignedType(column: Column | undefined): ValueType | undefined {
  return column?.type ?? (column?.origin && serializedType(column.origin));
}

/** @returns false unless the value is a parameter, a literal or the current time */
function convertConstant(type: ValueType, value: Nodes, editor: StatementEditor): boolean {
  const text = editor.textOf(value);
  if (CONVERTED.test(text) || editor.convert(value, type.encode)) return true;
  const isNow = text === NOW || text.toUpperCase() === 'CURRENT_TIMESTAMP';
  if (isNow) editor.replace(value, currentTimeSql(type, editor));
  else if (/^\d+$/.test(text)) editor.replace(value, bindConstant(type, text, editor));
  else return false;
  return true;
}

/** A separate function, so that a cached plan does not keep the statement's nodes alive. */
function bindConstant(type: ValueType, text: string, editor: StatementEditor): string {
  return editor.bind(() => type.encode(text));
}

/** TypeORM assigns the current time to its date columns, whatever their type. */
function currentTimeSql(type: ValueType, editor: StatementEditor): string {
  const family = familyOf(type);
  if (family === 'timestamp') return timestampSql("'now'", type.declaration.precision);
  const value = family === 'text' ? NOW : timestampSql("'now', 'localtime'", 0);
  const computed = { value, previous: 'NULL', literals: [] };
  return storedSql(
    type,
    { ...UNKNOWN, sql: 'CURRENT_TIMESTAMP', isSqlite: true },
    computed,
    editor,
  );
}

/** Converts the constants that the query of INSERT ... SELECT selects. */
export function convertSelectedValues(
  columns: Columns,
  query: Nodes,
  editor: StatementEditor,
): void {
  for (const [column, value] of selectedValues(columns, query)) {
    const type = assignedType(column);
    if (type) editor.convert(value, type.encode);
  }
}

/**
 * Converts the rows of INSERT ... SELECT. That needs an outer query, because the values may be aggregates.
 *
 * @param selected the result of the query
 */
export function convertInsertedRows(
  columns: Columns,
  selected: Columns,
  query: Nodes,
  editor: StatementEditor,
): void {
  if (columns.length === 0) return;
  const names = columns.map((_, at) => `c${at}`);
  const values = columns.map((column, at) => {
    const source = (selected.length === columns.length && selected[at]) || UNKNOWN;
    const value = `c${at}`;
    const type = assignedType(column);
    const isConverted = type === undefined || CONVERTED.test(source.sql?.trim() ?? '');
    const computed = { value, previous: 'NULL', literals: [] };
    return keySql(column, isConverted ? value : storedSql(type, source, computed, editor));
  });
  // Add a WHERE, or SQLite would read ON CONFLICT as a join condition.
  editor.wrap(
    query,
    `WITH ported_rows(${names.join(', ')}) AS (`,
    `) SELECT ${values.join(', ')} FROM ported_rows WHERE true`,
  );
}

/**
 * Adds the columns that an INSERT omits and that the table would fill wrongly. SQLite generates a key even if it has a
 * default, and an existing table can have a default in UTC.
 *
 * @param insert the list of columns and the rows, or DEFAULT VALUES
 */
export function addOmitted(omitted: Columns, insert: Nodes, editor: StatementEditor): void {
  const added = new Map<string, string>();
  for (const column of omitted) {
    const { name = '', origin, type, missingKey } = column;
    if (!type || !(missingKey || (origin && holdsTime(origin) && !isUtc()))) continue;
    const sql = origin?.entityMetadata.dataSource.driver.normalizeDefault(origin) ?? 'NULL';
    if (!missingKey && defaultInUtc(sql) === sql) continue;
    added.set(quoteWithBackticks(name), keySql(column, defaultSql(type, sql, editor)));
  }
  if (added.size === 0) return;
  const [names, values] = [added.keys(), added.values()].map((it) => [...it].join(', '));
  const [list, ...rows] = insert;
  const listed = editor.textOf(contentsOf(list));
  // Add a WHERE, or SQLite would read ON CONFLICT as a join condition.
  const sql =
    listed === ''
      ? `(${names}) VALUES (${values})`
      : `(${listed}, ${names}) SELECT *, ${values} FROM (${editor.editedTextOf(rows)}) WHERE true`;
  editor.replace(insert, sql);
}

/** This process converts a local time, because the engine's rules for old and distant years are approximate. */
function defaultSql(type: ValueType, sql: string, editor: StatementEditor): string {
  const time = localLiteralOf(sql);
  return time === undefined ? sql : bindConstant(type, time, editor);
}

/** Fails the statement for NULL, if SQLite would generate a key instead. */
function keySql({ missingKey }: Column, value: string): string {
  return missingKey ? `coalesce(${value}, ${raiseInvalid(missingKey)})` : value;
}

/** @param source describes the computed value */
function storedSql(
  target: ValueType,
  source: Column,
  computed: ComputedValue,
  editor: StatementEditor,
): string {
  const isSameType = hasSameValues(assignedType(source)?.declaration, target.declaration);
  if (isSameType && (source.origin || !target.encodeSql)) return computed.value;
  const { name } = target.declaration;
  const fragment = `${name} = ${source.sql ?? source.name}`;
  const operation = { use: familyOf(target), label: `Setting ${name} from`, fragment };
  const value = operandSql(source, `(${computed.value})`, operation, editor);
  const isLocal = familyOf(target) === 'timestamp' && isLocalTime(source, target, fragment, editor);
  const { literals, previous } = isLocal ? { ...computed, previous: 'NULL' } : computed;
  const stored =
    target.encodeSql?.({ value: 'computed', previous: 'previous', literals, isLocal }) ??
    uncheckedSql(target, source.type ?? target, fragment, editor);
  if (stored === 'computed') return value;
  // The subquery evaluates the expression once. It refers to the row, so SQLite runs it again for each row.
  return `(SELECT CASE WHEN computed IS NOT NULL THEN ${stored} END FROM (SELECT ${value} AS computed, ${previous} AS previous))`;
}

/** Stores the value `computed` in a type that has no conversion in SQL. */
function uncheckedSql(
  target: ValueType,
  source: ValueType,
  fragment: string,
  editor: StatementEditor,
): string {
  const { name, type } = target.declaration;
  const advice = 'pass the value as a parameter, or copy a column of the same type';
  if (familyOf(source) !== 'text' && source.declaration.type !== type)
    throw untranslated(`The expression for the column ${name}`, `it has another type; ${advice}`);
  editor.addDifference(fragment, `SQLite neither checks nor normalizes the value; ${advice}`);
  if (type !== 'array') return 'computed';
  const isArray = "json_valid(computed) AND json_type(computed) = 'array'";
  return checked(isArray, 'computed', needs(target.declaration, `a JSON array; ${advice}`));
}

/** Whether the value for a timestamp is in another zone than UTC. PostgreSQL assigns no text to it without a cast. */
function isLocalTime(
  source: Column,
  target: ValueType,
  fragment: string,
  editor: StatementEditor,
): boolean {
  const family = source.type ? familyOf(source.type) : source.isText && 'text';
  if (isUtc() || source.isSqlite || family === 'timestamp') return false;
  if (family === 'date' || (family && target.declaration.database === 'mysql')) return true;
  editor.addDifference(
    fragment,
    "SQLite reads the value as UTC; write datetime(value, 'utc') for a local time, or datetime(value) for UTC",
  );
  return false;
}

function hasSameValues(first: Declaration | undefined, second: Declaration): boolean {
  const [a, b] = [first, second].map((it) => ({ ...it, name: '' }));
  return isDeepStrictEqual(a, b);
}
