/**
 * TypeORM's SQLite drivers write a number into the SQL, whereas we bind it. This step writes it into the SQL wherever a
 * bound value would mean something else, as in `'-:days days'` or `ORDER BY :column`.
 */
import type { DataSource } from 'typeorm';
import { DqliteError } from '../../errors/index.js';
import { sqlCache } from '../../sql/sql-cache.js';
import { quoteAlways } from '../../sql/sql-names.js';
import {
  contentsOf,
  flatten,
  following,
  is,
  keyword,
  type Nodes,
  parseSql,
  split,
} from '../../sql/sql-tree.js';
import { clausesOf } from '../values/syntax.js';
import { type NamedStatement, rulesOf } from '../values/value-rules.js';
import { displaySql, NAMED } from './display-sql.js';

/** Where a name stands. In `literal` places, only a number changes its meaning if it is bound. */
type Place = 'value' | 'literal' | 'text' | 'order';

/** Why a value that is not a number cannot work in a place. */
const REFUSALS: Partial<Record<Place, (name: string) => string>> = {
  text: (name) =>
    `only a number can stand within quotes or a comment; move it out, as in '-' || ${name} || ' days', or rename the parameter`,
  order: () =>
    'only a number can select the column of ORDER BY, and any other value sorts nothing; pass the name of the column to orderBy(), after you have checked it against a list',
};

/** TypeORM's own parameters are always values, so most statements need no parsing. */
const APPLICATION_NAME = /:(?:\.\.\.)?(?!orm_|\.)[\w.]/;
const ACCEPTS_PARAMETERS = /^(?:SELECT|INSERT|UPDATE|DELETE|REPLACE|WITH|VALUES|)$/;
const CLAUSE =
  /^(?:SELECT|RETURNING|FROM|WHERE|GROUP|HAVING|WINDOW|ORDER|LIMIT|UNION|INTERSECT|EXCEPT|CONFLICT|DO)$/;
/** A character that forms one token with a number next to it. */
const JOINING = /[\w$.?@#:\u0080-\uFFFF]/;

/** The keywords that an operand follows, and those that end an expression. */
const BEFORE_OPERAND =
  /^(?:AND|OR|NOT|IS|IN|FROM|BETWEEN|LIKE|GLOB|MATCH|REGEXP|ESCAPE|COLLATE|OVER)$/;
const LAST_KEYWORD = /^(?:END|ISNULL|NOTNULL|NULL)$/;

const plans = sqlCache((sql) => {
  // Make each name a single token of the same length.
  const masked = APPLICATION_NAME.test(sql)
    ? sql.replaceAll(NAMED, ({ length }) => '?'.padEnd(length, '0'))
    : '';
  const nodes = parseSql(masked);
  const quoted = flatten(nodes).filter(({ kind }) => kind === 'string' || kind === 'quoted');
  return {
    sql: '',
    places: placesOf(masked && sql, nodes),
    quoted,
    unnamed: unnamedColumns(nodes),
  };
});

/** @throws DqliteError `MISUSE` for another value in a place where only a number works */
export function inlineNumbers(statement: NamedStatement, dataSource: DataSource): NamedStatement {
  const { parameters } = statement;
  const { places, quoted, unnamed } = plans.memo(statement.sql);
  const { isPorted } = rulesOf(dataSource);
  if (unnamed.length > 0 && !isPorted) return inlineNumbers(named(statement, unnamed), dataSource);
  if (places.size === 0) return statement;
  const sql = statement.sql.replaceAll(NAMED, (text, dots, name: string, at: number) => {
    const place = places.get(at);
    if (place === undefined || !Object.hasOwn(parameters, name)) return text;
    // The drivers of other databases never write a value into quotes.
    if (isPorted && quoted.some(({ start, end }) => start < at && at < end)) return text;
    const value: unknown = parameters[name];
    if (typeof value === 'number' && !dots) {
      // Two minus signs would start a comment.
      const isAfterMinus = value < 0 && place !== 'text' && statement.sql[at - 1] === '-';
      return isAfterMinus ? ` ${value}` : String(value);
    }
    const reason = typeof value === 'function' ? undefined : REFUSALS[place]?.(text);
    if (reason === undefined) return text;
    throw new DqliteError('MISUSE', { what: `The parameter ${text}`, reason });
  });
  return { ...statement, sql };
}

/** SQLite names a column without an alias after its text. An alias gives it that name while its values stay bound. */
function named({ sql, parameters }: NamedStatement, columns: readonly Nodes[]): NamedStatement {
  const aliased = columns.reduceRight((text, column) => {
    const end = column.at(-1)?.end;
    const [name] = displaySql({ sql: sql.slice(column[0]?.start, end), parameters });
    return `${text.slice(0, end)} AS ${quoteAlways(name)}${text.slice(end)}`;
  }, sql);
  return { sql: aliased, parameters };
}

/** The columns of the result that have a parameter and no alias. */
function unnamedColumns(nodes: Nodes): Nodes[] {
  const [, list = []] = clausesOf(nodes).find(([name]) => /SELECT|RETURNING/.test(name)) ?? [];
  const [first = []] = split(list, /^(?:;|UNION|INTERSECT|EXCEPT)$/);
  return split(first.slice(is(first[0], 'DISTINCT', 'ALL') ? 1 : 0)).filter((column) => {
    const [before, last] = [column.at(-2), column.at(-1)];
    const isName = /word|quoted|string/.test(last?.kind ?? '') && !LAST_KEYWORD.test(keyword(last));
    const isOperand = before?.kind === 'punctuation' || BEFORE_OPERAND.test(keyword(before));
    const hasAlias = (isName && !isOperand) || column.some((it) => is(it, 'AS'));
    return !hasAlias && flatten(column).some(({ kind }) => kind === 'parameter');
  });
}

/** The names that are not plain values, by their offset. */
function placesOf(sql: string, nodes: Nodes): ReadonlyMap<number, Place> {
  const places = new Map<number, Place>(
    Array.from(sql.matchAll(NAMED), (it) => [it.index, 'text']),
  );
  const mark = (within: Nodes, place: Place): void => {
    for (const { kind, start } of flatten(within)) {
      if (kind === 'parameter' && places.has(start)) places.set(start, place);
    }
  };
  mark(nodes, ACCEPTS_PARAMETERS.test(keyword(nodes[0])) ? 'value' : 'literal');
  for (const node of flatten(nodes)) {
    const neighbors = sql.charAt(node.start - 1) + sql.charAt(node.end);
    if (node.kind === 'parameter' && JOINING.test(neighbors)) mark([node], 'literal');
  }
  markClauses(nodes, mark);
  return new Map(places.entries().filter(([, place]) => place !== 'value'));
}

function markClauses(nodes: Nodes, mark: (within: Nodes, place: Place) => void): void {
  let clause = '';
  for (const [at, node] of nodes.entries()) {
    if (is(node, 'CONFLICT') && !is(nodes[at - 1], 'ON')) continue;
    if (CLAUSE.test(keyword(node)) && !(clause === 'CONFLICT' && is(node, 'WHERE')))
      clause = keyword(node);
    // The target of an upsert must repeat its index, and SQLite needs constants in a type and in `likelihood()`.
    if (clause === 'CONFLICT' || is(nodes[at - 1], 'LIKELIHOOD')) mark([node], 'literal');
    else if (is(nodes[at - 1], 'CAST')) mark(following(contentsOf(node), 'AS'), 'literal');
    markClauses(contentsOf(node), mark);

    // In a window or an aggregate, a number is not a position.
    const isList = is(node, 'BY') && is(nodes[at - 1], 'ORDER', 'GROUP');
    if (isList && nodes.some((it) => is(it, 'SELECT', 'UPDATE', 'DELETE'))) {
      for (const term of termsAfter(nodes, at).filter(isPosition))
        mark(term, clause === 'ORDER' ? 'order' : 'literal');
    }
  }
}

function termsAfter(nodes: Nodes, at: number): Nodes[] {
  const end = nodes.findIndex((it, index) => index > at && CLAUSE.test(keyword(it)));
  return split(nodes.slice(at + 1, end === -1 ? undefined : end));
}

/** Whether SQLite would read a number in place of the term's parameter as the position of a column. */
function isPosition(term: Nodes): boolean {
  const [first, next] = term;
  if (is(first, '+', '-')) return isPosition(term.slice(1));
  if (is(next, 'COLLATE')) return isPosition(term.toSpliced(1, 2));
  if (next !== undefined && !is(next, 'ASC', 'DESC', 'NULLS')) return false;
  return first?.kind === 'group' ? isPosition(first.nodes) : first?.kind === 'parameter';
}
