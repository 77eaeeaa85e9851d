/** Reads the table and the values of a failed write from its SQL, because SQLite's errors omit them. */
import { findPlaceholders } from '../../../sql/numbered-parameters.js';
import {
  following,
  is,
  itemsOf,
  type Nodes,
  parseSql,
  split,
  type SqlNode,
  nameOf,
  textOf,
} from '../../../sql/sql-tree.js';
import { splitStatements } from '../../../sql/split-statements.js';
import { statementHead } from '../../../sql/statement-head.js';

/** A value as text, `null` for the keyword NULL, or undefined for anything else, such as an expression. */
export type WrittenValue = string | null | undefined;

/** All names are in lower case. */
export interface Write {
  readonly verb: string;
  readonly table: string;
  /** The rows of an INSERT with a column list and VALUES, or the assignments of an UPDATE. */
  readonly rows: readonly ReadonlyMap<string, WrittenValue>[];
}

type Row = (readonly [column: SqlNode | undefined, value: Nodes])[];

/** @returns undefined if the statement is not an INSERT, UPDATE or DELETE */
export function parseWrite(sql: string, parameters: readonly unknown[]): Write | undefined {
  const { verb, target } = splitStatements(sql).map(statementHead)[0] ?? { verb: '' };
  if (target === undefined || !/^(?:INSERT|UPDATE|DELETE)$/.test(verb)) return undefined;
  const rest = parseSql(sql).filter(({ start }) => start > target.token.start);
  const bound = new Map(findPlaceholders(sql).map((it) => [it.start, parameters[it.index]]));
  return {
    verb: verb.toLowerCase(),
    table: target.name.toLowerCase(),
    rows: rowsOf(verb, rest).map(
      (row) => new Map(row.map(([name, it]) => [nameOf(name).toLowerCase(), valueOf(it, bound)])),
    ),
  };
}

/** @param nodes those after the table */
function rowsOf(verb: string, nodes: Nodes): Row[] {
  const itemsAfter = (word: string): Nodes[] =>
    split(split(following(nodes, word), /^(?:FROM|WHERE|ON|RETURNING)$/)[0] ?? []);
  if (verb === 'UPDATE') return [itemsAfter('SET').map((item) => [item[0], item.slice(2)])];
  const columns = itemsOf(nodes.find((_, at) => is(nodes[at + 1], 'VALUES')));
  if (columns.length === 0) return [];
  return itemsAfter('VALUES').map(([row]) => itemsOf(row).map((it, at) => [columns[at]?.[0], it]));
}

/** @param bound the parameters, by the offset of their placeholder */
function valueOf(value: Nodes, bound: ReadonlyMap<number, unknown>): WrittenValue {
  if (value.every((it, at) => it.kind === 'number' || (at === 0 && is(it, '-')))) {
    return value.map(nameOf).join('');
  }
  const [node] = value;
  if (node === undefined || value.length > 1) return undefined;
  if (is(node, 'NULL')) return null;
  if (textOf(value).startsWith("'")) return nameOf(node);
  const parameter = bound.get(node.start);
  return parameter === undefined || typeof parameter === 'object' ? undefined : String(parameter);
}
