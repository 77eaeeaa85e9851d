/**
 * Corrects the functions that SQLite shares with the original database but evaluates differently, whatever the types of
 * their arguments. That needs no entities, so it also applies to plain SQL.
 */
import type { EntityMetadata } from 'typeorm';
import { findPlaceholders } from '../../../sql/numbered-parameters.js';
import { quoteAlways } from '../../../sql/sql-names.js';
import { flatten, is, itemsOf, keyword, type Nodes, split } from '../../../sql/sql-tree.js';
import type { PortedFrom } from '../value-type.js';
import { selectedItems } from '../select-list.js';
import { sqlCache } from '../../../sql/sql-cache.js';
import { StatementEditor } from '../statement-editor.js';
import { clausesOf, parseNodes } from '../syntax.js';
import { untranslated } from './untranslated.js';

const MYSQL_REJECTIONS: Readonly<Record<string, string>> = {
  TIMEDIFF: "SQLite's function has another format; use unixepoch(a) - unixepoch(b) for the seconds",
  JSON_ARRAY_INSERT:
    "SQLite's function drops the value if the position is beyond the end; use json_insert(column, '$[#]', value) to append it",
};

/** The form in which the schema has a call of a statement, by the offset of the call's parentheses. */
export type StoredCalls = ReadonlyMap<number, 'written' | 'corrected'>;

/** Most statements have none of these names, and need no parsing. */
const NAMES = /\b(?:round|concat|timediff|json_array_insert)\b/i;

const corrected = {
  postgres: sqlCache((sql) => ({ sql: correctCalls(sql, 'postgres') })),
  mysql: sqlCache((sql) => ({ sql: correctCalls(sql, 'mysql') })),
};

/**
 * Leaves CREATE and ALTER alone, because a migration must give the same schema in every release.
 *
 * @throws DqliteError `MISUSE` for a function that has no short equivalent
 */
export function correctFunctions(sql: string, database: PortedFrom, stored?: StoredCalls): string {
  if (stored?.size) return correctCalls(sql, database, stored);
  return NAMES.test(sql) ? corrected[database].memo(sql).sql : sql;
}

/** Corrects the SQL that an entity adds to the schema, so that the next generated migration stores the corrected form. */
export function correctEntity(entity: EntityMetadata, database: PortedFrom): void {
  const correct = (sql: string): string => correctFunctions(sql, database);
  for (const column of entity.columns) column.asExpression &&= correct(column.asExpression);
  for (const check of entity.checks) check.expression = correct(check.expression);
  for (const index of entity.indices) index.where &&= correct(index.where);
  const { expression } = entity;
  if (typeof expression === 'string') entity.expression = correct(expression);
  if (typeof expression !== 'function') return;
  entity.expression = (dataSource) => {
    const builder = expression(dataSource);
    const sql = correct(builder.getQuery());
    return Object.assign(builder, { getQuery: () => sql });
  };
}

function correctCalls(sql: string, database: PortedFrom, stored?: StoredCalls): string {
  const editor = new StatementEditor(sql, 'query');

  function visit(nodes: Nodes): void {
    nodes.forEach((node, at) => {
      if (node.kind !== 'group' || stored?.get(node.start) === 'written') return;
      visit(node.nodes);
      if (isTableName(nodes, at - 1)) return;
      const call = correctedCall(keyword(nodes[at - 1]), itemsOf(node));
      if (call !== undefined) editor.replace(nodes.slice(at - 1, at + 1), call);
    });
    keepResultNames(nodes);
  }

  function correctedCall(name: string, values: readonly Nodes[]): string | undefined {
    const textOf = (value: Nodes): string => `(${editor.editedTextOf(value)})`;
    const [value = [], digits] = values;
    if (name === 'ROUND' && digits !== undefined && values.length === 2) {
      numberPlaceholders(digits);
      return roundSql(textOf(value), editor.editedTextOf(digits));
    }
    if (database !== 'mysql') return undefined;
    const reason = MYSQL_REJECTIONS[name];
    if (reason !== undefined) throw untranslated(`${name}()`, reason);
    // Use the operator, which yields NULL if a value is NULL, unlike SQLite's function.
    return name === 'CONCAT' ? `(${values.map(textOf).join(' || ')} || '')` : undefined;
  }

  /** Makes it safe to repeat the nodes. */
  function numberPlaceholders(nodes: Nodes): void {
    for (const node of flatten(nodes).filter((it) => it.kind === 'parameter' && it.text === '?')) {
      const { index = 0 } = findPlaceholders(sql).find((it) => it.start === node.start) ?? {};
      editor.replace([node], `?${index + 1}`);
    }
  }

  /** SQLite names a column without an alias after its SQL. */
  function keepResultNames(nodes: Nodes): void {
    const items = split(nodes, /^(?:;|UNION|INTERSECT|EXCEPT)$/)
      .flatMap(clausesOf)
      .flatMap(([name, list]) => (/^(?:SELECT|RETURNING)$/.test(name) ? selectedItems(list) : []));
    for (const { expression, alias } of items) {
      const written = editor.textOf(expression);
      if (alias === undefined && written !== editor.editedTextOf(expression))
        editor.wrap(expression, '', ` AS ${quoteAlways(written)}`);
    }
  }

  const statement = parseNodes(sql);
  if (!is(statement[0], 'CREATE', 'ALTER')) visit(statement);
  return editor.editedTextOf(statement, { start: 0, end: sql.length });
}

/** Whether the node is a table whose columns follow, as in `INSERT INTO round (id, name)`. */
function isTableName(nodes: Nodes, at: number): boolean {
  const isCommonTable =
    is(nodes[at + 2], 'AS') &&
    (nodes[at + 3]?.kind === 'group' || is(nodes[at + 3], 'MATERIALIZED', 'NOT'));
  return isCommonTable || is(nodes[at - 1], 'INTO');
}

/**
 * Rounds the decimal that a float stands for. SQLite rounds the binary value, in which 10.50 * 1.19 is below 12.495.
 * Two steps first remove the error of floating-point arithmetic: eight more places do so for a small value, and the
 * 15 digits of its text for a large one. The half of a unit is then exact. The last cast removes the error of the division.
 */
function roundSql(value: string, digits: string): string {
  const factor = /^-?\d+$/.test(digits) ? `1e${digits}` : `CAST('1e' || (${digits}) AS real)`;
  const units = `round(CAST(round(${value} * ${factor} * 1e8) / 1e8 AS text))`;
  return `(CAST(${units} / ${factor} AS text) * 1.0)`;
}
