/** Gives a query the SQL that the engine receives with `portedFrom`. */
import type { DataSource } from 'typeorm';
import { findPlaceholders } from '../../../sql/numbered-parameters.js';
import { parameterizedSql, withPlaceholders } from '../../compat/display-sql.js';
import { correctFunctions, type StoredCalls } from './functions.js';
import type { PortedFrom } from '../value-type.js';
import { convertValues } from '../statement-plans.js';
import { rejectCasts } from './untranslated.js';
import {
  contentsOf,
  flatten,
  is,
  itemsOf,
  keyword,
  type Nodes,
  split,
  type SqlNode,
} from '../../../sql/sql-tree.js';
import { StatementEditor } from '../statement-editor.js';
import type { Definitions, Query, SentQuery } from '../value-rules.js';
import { foldName } from '../../../sql/sql-names.js';
import { unquoteString } from '../../../sql/sql-tokens.js';
import { selectedItems } from '../select-list.js';
import { sqlCache } from '../../../sql/sql-cache.js';
import { clausesOf, identifier, parseNodes } from '../syntax.js';

/** Ignores the calls that the conversions of a query builder have added. */
export function dependsOnSchema([sql, values]: Query): boolean {
  return HAS_CALL.test(parameterizedSql(sql, values).original?.sql ?? sql);
}

export function portedQuery(
  given: Query,
  dataSource: DataSource,
  database: PortedFrom,
  definitions: Definitions = [],
): SentQuery {
  rejectCasts(given[0]);
  const { sql, values, original } = parameterizedSql(...given);
  if (definitions.length === 0 || !dependsOnSchema(given))
    return { sql: correctFunctions(sql, database), values };
  if (original === undefined) {
    const bound = new Map(findPlaceholders(sql).map(({ start, index }) => [start, values[index]]));
    const stored = findStoredCalls(sql, ({ start }) => bound.get(start), definitions, database);
    return { sql: correctFunctions(sql, database, stored), values };
  }
  const stored = findStoredCalls(
    original.sql,
    ({ start, end }) => original.parameters[original.sql.slice(start + 1, end)],
    definitions,
    database,
  );
  const sent =
    stored.size === 0
      ? { sql, values }
      : withPlaceholders(
          convertValues(original, dataSource, (nodes, editor) =>
            keepStoredCalls(nodes, stored, editor),
          ),
        );
  return { sql: correctFunctions(sent.sql, database), values: sent.values };
}

/** The schema converts no arguments. Quotes around a function's name keep `correctFunctions()` from changing the call. */
function keepStoredCalls(nodes: Nodes, stored: StoredCalls, editor: StatementEditor): void {
  for (const [name, list] of callsIn(flatten(nodes)).toReversed()) {
    if (stored.get(list.start) === 'written') editor.wrap([name], '"', '"');
    if (stored.has(list.start)) editor.freeze(contentsOf(list));
  }
}

const HAS_CALL = /\b(?:round|concat)\s*\(/i;

/**
 * The definitions that may have a call, each with the tables that it may use. A corrected CONCAT() ends with `|| '')`.
 * If their forms differ, the first one decides, so those that can reject a write come first.
 */
export const DEFINITIONS = `SELECT sql, CASE WHEN type IN ('table', 'index') THEN json_array(tbl_name)
    ELSE (SELECT json_group_array(name) FROM sqlite_master WHERE type IN ('table', 'view')) END AS tables
  FROM sqlite_master WHERE sql LIKE '%round%' OR sql LIKE '%concat%' OR instr(sql, '|| '''')')
  ORDER BY instr('table trigger index view', type), name`;

/** The tokens of an expression, without quotes, qualifiers and parentheses. */
type Terms = readonly string[];

const parsed = sqlCache((sql) => {
  const nodes = flatten(parseNodes(sql));
  return {
    sql,
    names: new Set(nodes.map(identifier)),
    calls: callsIn(nodes).map(termsOf),
    // A corrected call is an expression in parentheses.
    groups: nodes
      .filter(({ kind }) => kind === 'group')
      .map((group) => termsOf([group]))
      .filter((terms) => terms[0] === 'cast' || terms.at(-1) === "''"),
  };
});

/**
 * Finds the calls of ROUND() and CONCAT() that a statement shares with the stored schema. The schema has such a call
 * either as a migration wrote it, or as `correctEntity()` corrected it. Its indexes and rows depend on that form, so the
 * statement must use the same one.
 *
 * @param valueOf returns the value of a parameter, which counts as a literal
 */
function findStoredCalls(
  sql: string,
  valueOf: (parameter: SqlNode) => unknown,
  definitions: Definitions,
  database: PortedFrom,
): StoredCalls {
  const found = new Map<number, 'written' | 'corrected'>();
  const nodes = parseNodes(sql);
  const all = flatten(nodes);
  const names = new Set(all.map(identifier));
  const related = definitions.flatMap(([text, json]) => {
    const definition = parsed.memo(String(text));
    const tables: string[] = JSON.parse(foldName(String(json)));
    return tables.some((it) => names.has(it) && definition.names.has(it)) ? [definition] : [];
  });
  if (related.length === 0) return found;

  const editor = new StatementEditor(sql, 'query');
  for (const node of all)
    if (node.kind === 'parameter') editor.replace([node], literalOf(valueOf(node)));
  const assigned = new Set(
    assignmentsOf(nodes).map(([column = ANY_COLUMN, value]) =>
      [column, ...termsOf(parseNodes(editor.editedTextOf(value)))].join(' '),
    ),
  );
  for (const call of callsIn(all)) {
    if (found.has(call[1].start)) continue;
    const text = editor.editedTextOf(call);
    const written = termsOf(parseNodes(text));
    const corrected = termsOf(parseNodes(correctFunctions(text, database)));
    const [form] = related.flatMap(({ calls, groups }) => {
      if (calls.some((it) => matches(it, written, assigned))) return 'written' as const;
      return [...calls, ...groups].some((it) => matches(it, corrected, assigned))
        ? ('corrected' as const)
        : [];
    });
    if (form) for (const [, list] of callsIn(flatten(call))) found.set(list.start, form);
  }
  return found;
}

/** @param nodes flattened */
function callsIn(nodes: Nodes): [name: SqlNode, list: SqlNode][] {
  return nodes.flatMap((name, at) => {
    const list = nodes[at + 1];
    return list?.kind === 'group' && is(name, 'ROUND', 'CONCAT') ? [[name, list]] : [];
  });
}

function termsOf(nodes: Nodes): Terms {
  return nodes.flatMap((node, at) => {
    if (node.kind === 'group') return termsOf(node.nodes);
    if (is(node, '.') || is(nodes[at + 1], '.')) return [];
    const text = node.kind === 'string' ? unquoteString(node.text) : node.text;
    return NUMBER.test(text) ? String(Number(text)) : (identifier(node) ?? node.text);
  });
}

const NUMBER = /^-?(?:\d+(?:\.\d*)?|\.\d+)(?:e[-+]?\d+)?$/i;

/** Only for comparisons. Applications pass a decimal as a string. */
function literalOf(value: unknown): string {
  const text = typeof value === 'object' ? 'null' : String(value);
  return typeof value === 'string' && !NUMBER.test(text)
    ? `'${text.replaceAll("'", "''")}'`
    : ` ${text} `;
}

/** Stands for the columns of an INSERT that does not list them. */
const ANY_COLUMN = '';

/** The values that a write assigns to columns. */
function assignmentsOf(statement: Nodes): (readonly [column: string | undefined, value: Nodes])[] {
  return clausesOf(statement).flatMap(([clause, nodes]) => {
    if (clause === 'SET')
      return split(nodes).map((it) => [identifier(it[0]), it.slice(2)] as const);
    if (clause !== 'INTO') return [];
    const start = nodes.findIndex((node) => /^(?:VALUES|SELECT|WITH)$/.test(keyword(node)));
    const columns = itemsOf(nodes[start - 1]).map(([name]) => identifier(name));
    const rows = is(nodes[start], 'VALUES')
      ? nodes.slice(start).map(contentsOf)
      : clausesOf(nodes).flatMap(([name, list]) => (name === 'SELECT' ? [list] : []));
    return rows.flatMap((row) =>
      selectedItems(row).map(({ expression }, at) => [columns[at], expression] as const),
    );
  });
}

/** In place of a column, a write may have the value that it assigns to that column. */
function matches([first, ...rest]: Terms, given: Terms, assigned: ReadonlySet<string>): boolean {
  if (first === undefined) return given.length === 0;
  if (first === given[0] && matches(rest, given.slice(1), assigned)) return true;
  if (assigned.size === 0 || !/^[\p{L}_]/u.test(first)) return false;
  let value = '';
  return given.some((term, at) => {
    value += ` ${term}`;
    const isAssigned = assigned.has(first + value) || assigned.has(ANY_COLUMN + value);
    return isAssigned && value !== ` ${first}` && matches(rest, given.slice(at + 1), assigned);
  });
}
