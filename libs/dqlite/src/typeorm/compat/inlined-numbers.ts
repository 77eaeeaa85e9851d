/**
 * TypeORM's SQLite drivers write a number into the SQL, whereas we bind it. This step writes it into the SQL wherever a
 * bound value would mean something else, as in `'-:days days'` or `ORDER BY :column`.
 */
import { DqliteError } from '../../errors/index.js';
import { sqlCache } from '../../sql/sql-cache.js';
import {
  contentsOf,
  flatten,
  is,
  keyword,
  type Nodes,
  parseSql,
  split,
} from '../../sql/sql-tree.js';
import type { NamedStatement } from '../values/value-rules.js';
import { NAMED } from './display-sql.js';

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
  /^(?:SELECT|RETURNING|FROM|WHERE|GROUP|HAVING|WINDOW|ORDER|LIMIT|UNION|INTERSECT|EXCEPT|CONFLICT|DO|AS)$/;
/** A character that forms one token with a number next to it. */
const JOINING = /[\w$.?@#:\u0080-\uFFFF]/;

const plans = sqlCache((sql) => ({ sql: '', places: placesOf(sql) }));

/** @throws DqliteError `MISUSE` for another value in a place where only a number works */
export function inlineNumbers(statement: NamedStatement): NamedStatement {
  const { parameters } = statement;
  const { places } = plans.memo(statement.sql);
  if (places.size === 0) return statement;
  const sql = statement.sql.replaceAll(NAMED, (text, dots, name: string, at: number) => {
    const place = places.get(at);
    if (place === undefined || !Object.hasOwn(parameters, name)) return text;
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

/** The names that are not plain values, by their offset. */
function placesOf(sql: string): ReadonlyMap<number, Place> {
  if (!APPLICATION_NAME.test(sql)) return new Map();
  // Make each name a single token of the same length.
  const nodes = parseSql(sql.replaceAll(NAMED, ({ length }) => '?'.padEnd(length, '0')));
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
    if (CLAUSE.test(keyword(node)) && !(clause === 'CONFLICT' && is(node, 'WHERE')))
      clause = keyword(node);
    // The target of an upsert must repeat its index, and SQLite needs constants in a type and in `likelihood()`.
    const isType = clause === 'AS' && is(nodes[at - 2], 'AS') && nodes[at - 1]?.kind === 'word';
    if (clause === 'CONFLICT' || is(nodes[at - 1], 'LIKELIHOOD')) mark([node], 'literal');
    else if (isType) mark(contentsOf(node), 'literal');
    markClauses(contentsOf(node), mark);

    if (is(node, 'SELECT', 'RETURNING')) {
      // A column without an alias is named after its text.
      for (const term of termsAfter(nodes, at)) if (!is(term.at(-2), 'AS')) mark(term, 'literal');
    } else if (is(node, 'BY') && is(nodes[at - 1], 'ORDER', 'GROUP')) {
      for (const term of termsAfter(nodes, at).filter(isPosition))
        mark(term, clause === 'ORDER' ? 'order' : 'literal');
    }
  }
}

function termsAfter(nodes: Nodes, at: number): Nodes[] {
  const end = nodes.findIndex(
    (it, index) => index > at && !is(it, 'AS') && CLAUSE.test(keyword(it)),
  );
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
