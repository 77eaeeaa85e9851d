/** Finds the CASE expressions, the operands and the clauses in a query builder's statement. */
import { foldName } from '../../sql/sql-names.js';
import {
  type Group,
  isName,
  itemsOf,
  keyword,
  nameOf,
  type Nodes,
  parseSql,
  split,
  type SqlNode,
} from '../../sql/sql-tree.js';

/** Parameters such as `:...ids` become single tokens. A CASE expression is a group that contains CASE, but not END. */
export function parseNodes(sql: string): Nodes {
  return nestCases(parseSql(sql.replaceAll(/:\w*\.[\w.]*/g, (name) => name.replaceAll('.', '_'))));
}

function nestCases(nodes: Nodes): Nodes {
  const nested: SqlNode[] = [];
  const starts: number[] = [];
  for (const node of nodes) {
    if (keyword(node) === 'CASE') starts.push(nested.length);
    const start = keyword(node) === 'END' ? starts.pop() : undefined;
    if (start === undefined) {
      nested.push(node.kind === 'group' ? { ...node, nodes: nestCases(node.nodes) } : node);
    } else {
      const inner = nested.splice(start);
      const { source, end } = node;
      nested.push({ kind: 'group', nodes: inner, source, start: inner[0]?.start ?? end, end });
    }
  }
  return nested;
}

/** The identifier in the form in which SQLite compares it. */
export function identifier(node: SqlNode | undefined): string | undefined {
  return isName(node) ? foldName(nameOf(node)) : undefined;
}

export function isSubquery({ nodes }: Group): boolean {
  return /^(?:SELECT|WITH|VALUES)$/.test(keyword(nodes[0]));
}

/** The expressions that follow the matching keywords of a CASE expression. */
export function partsOfCase(nodes: Nodes, wanted: RegExp): Nodes[] {
  const separator = /^(?:CASE|WHEN|THEN|ELSE)$/;
  const words = nodes.map(keyword).filter((word) => separator.test(word));
  return split(nodes, separator).filter((_, at) => wanted.test(words[at - 1] ?? ''));
}

/** The expressions whose value CASE, COALESCE() or parentheses pass on. Any other expression is its only branch. */
export function branchesOf(expression: Nodes): Nodes[] {
  const [first, second] = expression;
  if (expression.length === 2 && /^(?:COALESCE|IFNULL)$/.test(keyword(first))) {
    return itemsOf(second).flatMap(branchesOf);
  }
  if (second !== undefined || first?.kind !== 'group' || isSubquery(first)) return [expression];
  if (keyword(first.nodes[0]) !== 'CASE') return branchesOf(first.nodes);
  return partsOfCase(first.nodes, /THEN|ELSE/).flatMap(branchesOf);
}

export const COMPARISON = /^(?:==?|!=|<>|[<>]=?|IS|IN|BETWEEN|LIKE)$/;
export const ARITHMETIC = /^(?:[-+*/%&|~]|<<|>>)$/;

/** What ends the operand of a comparison within one clause. */
const BOUNDARY =
  /^(?:,|AND|OR|NOT|ON|USING|BY|AS|ASC|DESC|CASE|WHEN|THEN|ELSE|NULLS|DISTINCT|FROM|INNER|LEFT|RIGHT|FULL|CROSS|JOIN)$/;

/** Where an operand ends, for a comparison, for `||` as PostgreSQL reads it, and for arithmetic. */
const ENDS = {
  comparison: (word: string): boolean => BOUNDARY.test(word),
  concatenation: (word: string): boolean =>
    BOUNDARY.test(word) || COMPARISON.test(word) || word === '||',
  arithmetic: (word: string): boolean => ENDS.concatenation(word) || ARITHMETIC.test(word),
};

/** The operand that begins at `start`, or ends there if `direction` is negative. */
export function operandAt(
  nodes: Nodes,
  start: number,
  direction: number,
  of: keyof typeof ENDS = 'comparison',
): Nodes {
  const operand: SqlNode[] = [];
  for (let at = start; ; at += Math.sign(direction)) {
    const node = nodes[at];
    if (node === undefined || ENDS[of](keyword(node))) break;
    operand.push(node);
  }
  return direction > 0 ? operand : operand.toReversed();
}

export interface Comparison {
  /** Without NOT. It is CASE or NULLIF for the comparisons of those expressions. */
  readonly operator: string;
  /** The left operand, followed by the right one, the items of IN, or the bounds of BETWEEN. */
  readonly operands: readonly Nodes[];
  /** Whether NOT precedes the operator. */
  readonly isNegated?: boolean;
  /** The whole comparison, unless it has a third operand. */
  readonly nodes?: Nodes;
}

/** @param nodes one clause. Comparisons within its parentheses need another call. */
export function* comparisonsIn(nodes: Nodes): Generator<Comparison> {
  if (keyword(nodes[0]) === 'CASE' && keyword(nodes[1]) !== 'WHEN')
    yield { operator: 'CASE', operands: partsOfCase(nodes, /CASE|WHEN/) };
  for (const [at, node] of nodes.entries()) {
    const operator = keyword(node);
    if (operator === 'NULLIF') yield { operator, operands: itemsOf(nodes[at + 1]) };
    if (!COMPARISON.test(operator)) continue;
    const isNegated = keyword(nodes[at - 1]) === 'NOT';
    const left = operandAt(nodes, at - (isNegated ? 2 : 1), -1);
    let next = at + 1;
    while (/^(?:NOT|DISTINCT|FROM)$/.test(keyword(nodes[next]))) next += 1;
    const right = operandAt(nodes, next, 1);
    const others = operator === 'IN' && isList(right) ? itemsOf(right[0]) : [right];
    if (operator === 'BETWEEN') others.push(operandAt(nodes, next + right.length + 1, 1));
    const whole = nodes.slice(at - left.length - Number(isNegated), next + right.length);
    yield { operator, operands: [left, ...others], isNegated, nodes: whole };
  }
}

/** The operand of IN, or a row such as `(i.at, i.id)` in keyset pagination. */
export function isList([first, second]: Nodes): boolean {
  return (
    first?.kind === 'group' &&
    second === undefined &&
    !isSubquery(first) &&
    keyword(first.nodes[0]) !== 'CASE'
  );
}

/** Whether the node before a pair of parentheses is the name of a function, and not a keyword. */
export function isFunctionName(node: SqlNode | undefined): boolean {
  return node?.kind === 'word' && !ENDS.arithmetic(node.text);
}

const CLAUSE =
  /^(?:WITH|SELECT|FROM|WHERE|GROUP|HAVING|ORDER|LIMIT|INTO|UPDATE|DELETE|SET|RETURNING)$/;

/**
 * The nodes that follow each clause's keyword. Nodes before the first clause have the name ''. INTO includes the rows
 * or the query, and CONFLICT extends to the assignments of an upsert.
 */
export function clausesOf(nodes: Nodes): [name: string, nodes: Nodes][] {
  let current: [string, SqlNode[]] = ['', []];
  const clauses = [current];
  nodes.forEach((node, at) => {
    const name = clauseAt(nodes, at, current[0]);
    if (name === undefined) current[1].push(node);
    else clauses.push((current = [name, []]));
  });
  return clauses;
}

function clauseAt(nodes: Nodes, at: number, current: string): string | undefined {
  const word = keyword(nodes[at]);
  const next = nodes[at + 1];
  if (word === 'ON' && keyword(next) === 'CONFLICT') return 'CONFLICT';
  if (current === 'INTO' || current === 'CONFLICT')
    return /^(?:SET|RETURNING)$/.test(word) ? word : undefined;
  if (current === 'ORDER' && /^(?:ROWS|RANGE|GROUPS)$/.test(word)) {
    // The frame of a window, unless it is the name of a column.
    return nodes.some((node) => /^(?:PRECEDING|FOLLOWING|CURRENT)$/.test(keyword(node)))
      ? word
      : undefined;
  }
  // `IS DISTINCT FROM` begins no clause.
  return CLAUSE.test(word) && keyword(nodes[at - 1]) !== 'DISTINCT' ? word : undefined;
}
