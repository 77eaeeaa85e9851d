/** What can be proven about an SQL expression without running it. Each function returns false if in doubt. */
import {
  type Nodes,
  contentsOf,
  flatten,
  is,
  isName,
  itemsOf,
  nameOf,
  split,
  textOf,
  unwrap,
} from '@microcluster/dqlite/internal';
import { keyOf, normalize } from '../../sql/sql-comparison.js';
import type { Column } from './table-definition.js';
import type { Table } from './schema-snapshot.js';

const CONSTANTS = ['TRUE', 'FALSE', 'CURRENT_TIME', 'CURRENT_DATE', 'CURRENT_TIMESTAMP'];
const KEYWORDS = 'AND OR NOT IS IN BETWEEN NULL ISNULL NOTNULL CASE WHEN THEN ELSE END AS COLLATE';
/** These raise no error, and return NULL only for a NULL argument. The numbers are the allowed argument counts. */
const TOTAL_FUNCTIONS =
  /^((cast|hex|length|lower|upper|typeof|quote|randomblob) 1|([lr]?trim|round) [12]|(ifnull|instr) 2|substr(ing)? [23]|(replace|iif) 3|(coalesce|min|max) [2-9]|random 0)$/;
/** These return NULL for an invalid time. In an index or a generated column, they fail for the value 'now'. */
const TIME_FUNCTIONS = ['date', 'time', 'datetime', 'julianday', 'strftime', 'unixepoch'];

/** The names that an expression can use. */
export interface Scope {
  readonly table: Table;
  /** What can precede a column: `new`, `old`, the table, or the empty string for an unqualified column. */
  readonly qualifiers: readonly string[];
  readonly allowsTime?: boolean;
}

/** Whether the expression raises no error for any row. SQLite does not resolve a trigger's names until it fires. */
export function cannotFail(nodes: Nodes, scope: Scope): boolean {
  return nodes.every((node, at) => {
    const [previous, next] = [nodes[at - 1], nodes[at + 1]];
    if (node.kind === 'group') return cannotFail(node.nodes, scope);
    // The JSON operators fail for malformed JSON.
    if (!isName(node)) return !is(node, '->', '->>');
    if (is(node, ...KEYWORDS.split(' '), ...CONSTANTS) || is(previous, 'AS')) return true;
    if (is(previous, 'COLLATE')) return ['binary', 'nocase', 'rtrim'].includes(keyOf(node));
    if (is(node, 'LIKE', 'GLOB')) return next?.kind === 'string';
    if (is(next, '.')) return scope.qualifiers.includes(keyOf(node));
    if (next?.kind === 'group') {
      if (TIME_FUNCTIONS.includes(keyOf(node))) return scope.allowsTime === true;
      const count = next.nodes.length === 0 ? 0 : split(next.nodes, ',').length;
      return TOTAL_FUNCTIONS.test(`${keyOf(node)} ${count}`);
    }
    const { columns, options } = scope.table;
    const isRowid = keyOf(node) === 'rowid' && !options.includes('WITHOUT ROWID');
    const isInScope = is(previous, '.') || scope.qualifiers.includes('');
    return isInScope && (isRowid || columns.has(keyOf(node)));
  });
}

/** @param nodes an expression that cannot fail */
export function isNeverNull(nodes: Nodes, table: Table): boolean {
  return nodes.every((node, at) => {
    const [previous, next] = [nodes[at - 1], nodes[at + 1]];
    if (node.kind === 'group') {
      const list = split(node.nodes, ',');
      if (is(previous, 'COALESCE', 'IFNULL')) return list.some((it) => isNeverNull(it, table));
      if (
        previous?.kind === 'word' &&
        TIME_FUNCTIONS.includes(keyOf(previous)) &&
        list[0]?.length !== 0
      ) {
        return list.some(([time]) => keyOf(time) === 'now');
      }
      return isNeverNull(node.nodes, table);
    }
    if (is(node, '/', '%')) return Number(nameOf(next)) >= 1;
    if (is(node, 'NULL', 'CASE')) return false;
    const isColumn =
      isName(node) && next?.kind !== 'group' && !is(next, '.') && !is(previous, 'AS');
    const column = isColumn ? table.columns.get(keyOf(node)) : undefined;
    return column === undefined || column.notNull !== undefined || table.rowid === keyOf(node);
  });
}

/** The column and the literals of `column IN (literals)`, which is how TypeORM declares an enum. */
export function enumOf(check: Nodes): { column: string; values: string[] } | undefined {
  const [column, operator, list, ...rest] = check;
  if (!isName(column) || !is(operator, 'IN') || list === undefined || rest.length > 0) {
    return undefined;
  }
  if (contentsOf(list).length === 0 || flatten([list]).some(isName)) return undefined;
  return { column: keyOf(column), values: itemsOf(list).map(normalize) };
}

/** Whether a CHECK constraint that mentions no other column accepts the column's default. */
export function acceptsDefault(check: Nodes, column: Column): boolean {
  const nodes = unwrap(check);
  if (nodes.some((node) => is(node, 'CASE'))) return false;
  const alternatives = split(nodes, 'OR');
  if (alternatives.length > 1) return alternatives.some((it) => acceptsDefault(it, column));
  const conditions = split(nodes, 'AND');
  if (conditions.length > 1 && !nodes.some((node) => is(node, 'BETWEEN'))) {
    return conditions.every((it) => acceptsDefault(it, column));
  }

  const isLength = is(nodes[0], 'LENGTH') && contentsOf(nodes[1]).length === 1;
  if (!isName(isLength ? contentsOf(nodes[1])[0] : nodes[0])) return false;
  const test = normalize(nodes.slice(isLength ? 2 : 1)).replaceAll('- ', '-');
  const values = enumOf(nodes)?.values;
  const range = /^between (-?[\d.]+) and (-?[\d.]+)$/.exec(test);
  const comparison = /^([<>]=?|<>|!=|==?) (-?[\d.]+|'[^']*')$/.exec(test);
  // A comparison with NULL gives NULL, which satisfies a constraint.
  if (column.default.length === 0) {
    return test === 'is null' || (values ?? range ?? comparison) !== null;
  }

  const literal = normalize(column.default);
  if (values !== undefined) return values.includes(literal) || values.includes(`'${literal}'`);
  const value = isLength ? defaultLength(column) : defaultNumber(column);
  if (range !== null) return value >= Number(range[1]) && value <= Number(range[2]);
  const relation = ['<', '=', '>'][Math.sign(value - Number(comparison?.[2])) + 1];
  return relation !== undefined && (comparison?.[1] ?? '').replace('!=', '<>').includes(relation);
}

function defaultLength({ type, default: value }: Column): number {
  const isText = affinity(type) === 'text' && value.length === 1 && textOf(value).startsWith("'");
  return isText ? Array.from(nameOf(value[0])).length : NaN;
}

function defaultNumber({ type, default: value }: Column): number {
  return affinity(type) === 'text' ? NaN : Number(normalize(value).replace('- ', '-'));
}

/** How SQLite converts the values of a column with this declared type. */
export function affinity(type: string): 'integer' | 'text' | 'blob' | 'real' | 'numeric' {
  if (type.includes('int')) return 'integer';
  if (/char|clob|text/.test(type)) return 'text';
  if (type === '' || type.includes('blob')) return 'blob';
  return /real|floa|doub/.test(type) ? 'real' : 'numeric';
}
