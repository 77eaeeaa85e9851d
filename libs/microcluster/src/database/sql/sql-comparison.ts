/** Compares SQL without regard to quoting, case, spacing and comments. */
import {
  flatten,
  foldName,
  is,
  isName,
  nameOf,
  type Nodes,
  type SqlNode,
  unwrap,
} from '@microcluster/dqlite/internal';

/** A name in lower case. */
export function keyOf(node: SqlNode | undefined): string {
  return foldName(nameOf(node));
}

export function isDoubleQuoted({ source, start }: SqlNode): boolean {
  return source[start] === '"';
}

/** Whether the texts differ at most in the quotes of strings, as `"a"` and `'a'` do. */
export function differOnlyInQuotes(one: Nodes, other: Nodes): boolean {
  const mayBeString = (node: SqlNode): boolean => node.kind === 'string' || isDoubleQuoted(node);
  const isSame = (left: SqlNode, right: SqlNode | undefined): boolean => {
    if (right === undefined) return false;
    if (left.kind === 'group' && right.kind === 'group') {
      return differOnlyInQuotes(left.nodes, right.nodes);
    }
    const isSameString = [left, right].every(mayBeString) && nameOf(left) === nameOf(right);
    return isSameString || normalizeNode(left) === normalizeNode(right);
  };
  return one.length === other.length && one.every((node, at) => isSame(node, other[at]));
}

/** Whether any name in the nodes is `name`. */
export function mentions(nodes: Nodes, name: string): boolean {
  const key = foldName(name);
  return flatten(nodes).some((node) => isName(node) && keyOf(node) === key);
}

/** The text by which two definitions are compared, and which messages show. */
export function normalize(nodes: Nodes): string {
  return unwrap(nodes)
    .map((node, at) => (at === 0 || is(node, ',') ? '' : ' ') + normalizeNode(node))
    .join('');
}

function normalizeNode(node: SqlNode): string {
  if (node.kind === 'group') return `(${normalize(node.nodes)})`;
  return node.kind === 'string' ? node.text : keyOf(node);
}
