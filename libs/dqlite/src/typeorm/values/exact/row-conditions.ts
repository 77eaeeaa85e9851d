/** Finds the conditions that a row must meet besides a range, so that a subquery can repeat them. */
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { foldName } from '../../../sql/sql-names.js';
import {
  contentsOf,
  flatten,
  following,
  is,
  isName,
  keyword,
  type Nodes,
  split,
  type SqlNode,
  textOf,
} from '../../../sql/sql-tree.js';
import { type Column, columnNamed, type Scope } from '../scope.js';
import type { StatementEditor } from '../statement-editor.js';
import { identifier, isList } from '../syntax.js';
import { isExact } from './exact-type.js';

export interface Condition {
  readonly sql: string;
  /** Whether `sql` has the same result in a subquery, where its values are not converted. */
  readonly isRepeatable: boolean;
  /** The column that it limits to single values. */
  readonly fixed: ColumnMetadata | undefined;
  /** SQL for the column of another table that `fixed` equals. */
  readonly joined: string | undefined;
}

interface Reference {
  readonly alias: string;
  readonly column: Column | undefined;
  readonly nodes: Nodes;
}

const OPERATOR = /^(?:AND|OR|NOT|IS|IN|BETWEEN|LIKE|GLOB|NULL|TRUE|FALSE)$/;
const JOIN_KIND = /^(?:INNER|LEFT|RIGHT|FULL|CROSS|NATURAL)$/;

/**
 * @param equalities further pairs that are equal
 * @returns the conditions, and the alias by which they refer to the table of `column`. There are none for a column of
 * a view or a subquery, whose conditions may concern several rows of that table.
 */
export function conditionsBeside(
  column: Nodes,
  equalities: readonly (readonly Nodes[])[],
  scope: Scope,
  editor: StatementEditor,
): { alias: string; conditions: Condition[] } {
  const [own] = referencesIn(column, scope) ?? [];
  const table = own?.column?.origin?.entityMetadata.tableName ?? '';
  if (own === undefined || scope.tableNames.get(own.alias) !== foldName(table))
    return { alias: 'probe', conditions: [] };
  const conditions = [
    ...equalities.map((sides) => ({
      sides,
      sql: sides.map((it) => `(${editor.textOf(it)})`).join(' = '),
    })),
    ...termsBeside(column, scope).map((term) => ({
      sides: term.some((it) => is(it, 'NOT', 'OR')) ? [term] : split(term, /^(?:==?|IS|IN)$/),
      sql: editor.textOf(term),
      term,
    })),
  ].flatMap((it) => toCondition(it, own.alias, scope) ?? []);
  return { alias: own.alias, conditions };
}

/** @param sides the operands of an equality. Any other term is its only side. */
function toCondition(
  { sql, sides, term = sides.flat() }: { sql: string; sides: readonly Nodes[]; term?: Nodes },
  alias: string,
  scope: Scope,
): Condition | undefined {
  const references = sides.map((it) => referencesIn(it, scope));
  if (!references.every((it) => it !== undefined)) return undefined;
  const own = references.flat().filter((it) => it.alias === alias);
  const others = references.flat().filter((it) => it.alias !== alias);
  const isSide = ({ nodes }: Reference): boolean =>
    sides.length === 2 && sides.some((it) => it[0] === nodes[0] && it.length === nodes.length);
  const fixed = own.length === 1 && own.every(isSide) ? own[0]?.column?.origin : undefined;
  const [other] = others;
  const isJoin = fixed && others.length === 1 && other?.nodes.length === 3 && isSide(other);
  if (own.length === 0 || (other && !isJoin)) return undefined;
  const values = flatten(term).filter(({ kind }) => kind === 'parameter' || kind === 'string');
  const isConverted = ({ column }: Reference): boolean => {
    const type = isExact(column?.type) ? column.type.declaration.type : 'integer';
    if (type === 'integer' || (fixed && type === 'bigint')) return true;
    return values.every((it) => fixed && it.source.startsWith(':orm_param_', it.start));
  };
  return { sql, isRepeatable: own.every(isConverted), fixed, joined: other && textOf(other.nodes) };
}

/** @returns undefined unless the nodes are only columns, constants and operators, which are cheap and deterministic */
function referencesIn(expression: Nodes, scope: Scope): Reference[] | undefined {
  const nodes = flatten(expression);
  const references: Reference[] = [];
  for (const [at, node] of nodes.entries()) {
    if (!isName(node) || OPERATOR.test(keyword(node)) || is(nodes[at - 1], '.')) continue;
    const name = nodes.slice(at, at + (is(nodes[at + 1], '.') ? 3 : 1));
    const columnOf = (alias: string): Column | undefined =>
      columnNamed(scope.source(alias), identifier(name.at(-1)));
    const alias = name.length > 1 ? identifier(node) : scope.sources.keys().find(columnOf);
    if (alias === undefined || nodes[at + name.length]?.kind === 'group') return undefined;
    references.push({ alias, column: columnOf(alias), nodes: name });
  }
  return references;
}

/** The terms that hold for each row of the result for which the condition on `column` matters. */
function termsBeside(column: Nodes, scope: Scope): Nodes[] {
  const [where = [], from = []] = ['WHERE', 'FROM'].map(
    (name) => scope.clauses.find(([it]) => it === name)?.[1],
  );
  const joins = split(from, /^(?:,|JOIN)$/).map((join) => ({
    source: split(join, 'ON')[0] ?? [],
    on: split(following(join, 'ON'), JOIN_KIND)[0] ?? [],
  }));
  const own = joins.find(({ on }) => contains(on, column));
  if (own) return siblingsOf(column, own.on);
  if (!contains(where, column)) return [];
  const isRightJoin = from.some((it) => is(it, 'RIGHT', 'FULL'));
  // A left join keeps the rows of the other tables even if its terms about them are false.
  const joined = (isRightJoin ? [] : joins).flatMap(({ source, on }) =>
    termsOf(on).filter((term) =>
      referencesIn(term, scope)?.some(({ alias }) => alias === identifier(source.at(-1))),
    ),
  );
  return [...siblingsOf(column, where), ...joined];
}

/** The terms that are joined by AND to the one that contains `column`, or to the parentheses around it. */
function siblingsOf(column: Nodes, expression: Nodes): Nodes[] {
  const terms = termsOf(split(expression, 'OR').find((it) => contains(it, column)) ?? []);
  const own = terms.find((it) => contains(it, column)) ?? [];
  const inner = split(own, 'OR').length > 1 ? siblingsOf(column, own) : [];
  return [...terms.filter((it) => it !== own), ...inner];
}

/** Splits at AND, also within parentheses. */
function termsOf(expression: Nodes): Nodes[] {
  if (isList(expression)) return termsOf(contentsOf(expression[0]));
  if (expression.some((it) => is(it, 'OR'))) return [expression];
  const terms: SqlNode[][] = [[]];
  let isInBetween = false;
  for (const node of expression) {
    if (is(node, 'AND') && !isInBetween) terms.push([]);
    else terms.at(-1)?.push(node);
    if (is(node, 'AND', 'BETWEEN')) isInBetween = is(node, 'BETWEEN');
  }
  return terms.length === 1 ? terms : terms.flatMap(termsOf);
}

function contains(outer: Nodes, [node]: Nodes): boolean {
  const [first, last] = [outer[0], outer.at(-1)];
  return !!node && !!first && !!last && first.start <= node.start && node.end <= last.end;
}
