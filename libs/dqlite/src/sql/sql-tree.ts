/** Nests the tokens of a statement by parentheses. It does not parse expressions, and never throws. */
import { spelledName, type Token, tokens } from './sql-tokens.js';

interface Span {
  /** The text that `start` and `end` refer to. */
  readonly source: string;
  readonly start: number;
  readonly end: number;
}

/** A pair of parentheses with its contents. */
export interface Group extends Span {
  readonly kind: 'group';
  readonly nodes: Nodes;
}

export type SqlNode = (Token & Span) | Group;
export type Nodes = readonly SqlNode[];

const OPERATOR = /^(?:[<>!=]=|<>|<<|>>|\|\||->>?)$/;

/** An operator of several characters is one node. A word after a dot counts as quoted, because it is never a keyword. */
export function parseSql(source: string): Nodes {
  const root: SqlNode[] = [];
  const open: { nodes: SqlNode[]; end: number }[] = [];
  for (const { kind, text, start, end } of tokens(source)) {
    const nodes = open.at(-1)?.nodes ?? root;
    const last = nodes.at(-1);
    const mark = kind === 'punctuation' ? text : '';
    if (mark === '(') {
      const group = { kind: 'group' as const, nodes: [], source, start, end: source.length };
      nodes.push(group);
      open.push(group);
    } else if (mark === ')') {
      const group = open.pop();
      if (group !== undefined) group.end = end;
    } else if (kind === 'word' && keyword(last) === '.') {
      nodes.push({ kind: 'quoted', text: source.slice(start, end), source, start, end });
    } else if (
      last?.kind === 'punctuation' &&
      last.end === start &&
      mark !== '' &&
      OPERATOR.test(last.text + mark)
    ) {
      nodes[nodes.length - 1] = { ...last, text: last.text + mark, end };
    } else {
      nodes.push({ kind, text, source, start, end });
    }
  }
  return root;
}

/** The upper-case text of a word or an operator, and '' for any other node. */
export function keyword(node: SqlNode | undefined): string {
  return node?.kind === 'word' || node?.kind === 'punctuation' ? node.text : '';
}

/** Whether the node is one of these upper-case keywords or operators, and not a quoted name. */
export function is(node: SqlNode | undefined, ...keywords: string[]): boolean {
  return keywords.includes(keyword(node));
}

export function isName(node: SqlNode | undefined): boolean {
  return node?.kind === 'word' || node?.kind === 'quoted';
}

/** A token as written, without quotes, and '' for a group. */
export function nameOf(node: SqlNode | undefined): string {
  return node === undefined || node.kind === 'group' ? '' : spelledName(node, node.source);
}

/** The SQL from the first to the last node, with the comments between them. */
export function textOf(nodes: Nodes): string {
  return nodes[0]?.source.slice(nodes[0].start, nodes.at(-1)?.end) ?? '';
}

/** The nodes within a group, and none for any other node. */
export function contentsOf(node: SqlNode | undefined): Nodes {
  return node?.kind === 'group' ? node.nodes : [];
}

/** Splits at a keyword or an operator outside parentheses. */
export function split(nodes: Nodes, separator: string | RegExp = ','): Nodes[] {
  const parts: SqlNode[][] = [[]];
  for (const node of nodes) {
    const word = keyword(node);
    if (typeof separator === 'string' ? word === separator : separator.test(word)) parts.push([]);
    else parts.at(-1)?.push(node);
  }
  return parts;
}

/** The items of a list in parentheses, and none for any other node. */
export function itemsOf(node: SqlNode | undefined): Nodes[] {
  return node?.kind === 'group' ? split(node.nodes) : [];
}

/** The nodes after the first `word` outside parentheses. Empty if there is none. */
export function following(nodes: Nodes, word: string): Nodes {
  const at = nodes.findIndex((node) => is(node, word));
  return at === -1 ? [] : nodes.slice(at + 1);
}

/** Removes the parentheses around a whole expression. */
export function unwrap(nodes: Nodes): Nodes {
  return nodes.length === 1 && nodes[0]?.kind === 'group' ? unwrap(nodes[0].nodes) : nodes;
}

/** All nodes in the order of the text. A group precedes its contents. */
export function flatten(nodes: Nodes): Nodes {
  return nodes.flatMap((node) => [node, ...flatten(contentsOf(node))]);
}
