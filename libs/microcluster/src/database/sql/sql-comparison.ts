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
