/** Nests the tokens of a query builder's statement by parentheses and CASE. It does not parse expressions. */
import { type Token, tokens } from '../../client/sql/sql-tokens.js';

export interface Group {
  readonly kind: 'group';
  readonly nodes: SqlNode[];
  readonly start: number;
  end: number;
}

export type SqlNode = Token | Group;
export type Nodes = readonly SqlNode[];

const OPERATOR = /^(?:[<>!=]=|<>|<<|>>|->>?)$/;

/**
 * Operators of several characters, and parameters such as `:...ids`, become single tokens. The group of a CASE
 * expression contains CASE, but not END.
 */
export function parseNodes(sql: string): Nodes {
  const root: SqlNode[] = [];
  const open: Group[] = [];
  for (const token of tokens(
    sql.replaceAll(/:\w*\.[\w.]*/g, (name) => name.replaceAll('.', '_')),
  )) {
    const { kind, text, start, end } = token;
    const nodes = open.at(-1)?.nodes ?? root;
    const last = nodes.at(-1);
    const word = keyword(token);
    if (kind === 'word' && keyword(last) === '.') {
      // A column may be named like a keyword, as in `i.end`.
      nodes.push({ ...token, kind: 'quoted' });
    } else if (word === '(' || word === 'CASE') {
      const group: Group = {
        kind: 'group',
        nodes: word === '(' ? [] : [token],
        start,
        end: sql.length,
      };
      nodes.push(group);
      open.push(group);
    } else if (word === ')' || (word === 'END' && keyword(nodes[0]) === 'CASE')) {
      const group = open.pop();
      if (group !== undefined) group.end = end;
    } else if (
      kind === 'punctuation' &&
      last?.kind === kind &&
      last.end === start &&
      OPERATOR.test(last.text + text)
    ) {
      nodes[nodes.length - 1] = { ...last, text: last.text + text, end };
    } else {
      nodes.push(token);
    }
  }
  return root;
}

/** The upper-case text of a word or an operator, and '' for any other node. */
export function keyword(node: SqlNode | undefined): string {
  return node?.kind === 'word' || node?.kind === 'punctuation' ? node.text : '';
}

/** The identifier in lower case, because SQLite ignores its case. */
export function identifier(node: SqlNode | undefined): string | undefined {
  return node?.kind === 'word' || node?.kind === 'quoted' ? node.text.toLowerCase() : undefined;
}

export function split(nodes: Nodes, separator = /^,$/): Nodes[] {
  const parts: SqlNode[][] = [[]];
  for (const node of nodes) {
    if (separator.test(keyword(node))) parts.push([]);
    else parts.at(-1)?.push(node);
  }
  return parts;
}

/** The items of a list in parentheses, and none for any other node. */
export function itemsOf(node: SqlNode | undefined): Nodes[] {
  return node?.kind === 'group' ? split(node.nodes) : [];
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
