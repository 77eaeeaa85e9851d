/** Nests the tokens of a query builder's statement by their parentheses. It does not parse expressions. */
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

/** Operators of several characters, and parameters such as `:...ids`, become single tokens. */
export function parseNodes(sql: string): Nodes {
  const root: SqlNode[] = [];
  const open: Group[] = [];
  for (const token of tokens(sql.replaceAll(/:[\w.]+/g, (name) => name.replaceAll('.', '_')))) {
    const { kind, text, start, end } = token;
    const nodes = open.at(-1)?.nodes ?? root;
    const last = nodes.at(-1);
    if (kind !== 'punctuation') {
      nodes.push(token);
    } else if (text === '(') {
      const group: Group = { kind: 'group', nodes: [], start, end: sql.length };
      nodes.push(group);
      open.push(group);
    } else if (text === ')') {
      const group = open.pop();
      if (group !== undefined) group.end = end;
    } else if (last?.kind === kind && last.end === start && OPERATOR.test(last.text + text)) {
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

const CLAUSE =
  /^(?:WITH|SELECT|FROM|WHERE|GROUP|HAVING|ORDER|LIMIT|INTO|VALUES|UPDATE|DELETE|SET|RETURNING)$/;

/** The nodes that follow each clause's keyword. Nodes before the first clause have the name ''. */
export function clausesOf(nodes: Nodes): [name: string, nodes: Nodes][] {
  const clauses: [string, SqlNode[]][] = [['', []]];
  nodes.forEach((node, at) => {
    const word = keyword(node);
    // `IS DISTINCT FROM` and `i.order` begin no clause.
    if (CLAUSE.test(word) && !/^(?:DISTINCT|\.)$/.test(keyword(nodes[at - 1])))
      clauses.push([word, []]);
    else clauses.at(-1)?.[1].push(node);
  });
  return clauses;
}
