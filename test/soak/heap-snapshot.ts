/** Counts the objects in a V8 heap snapshot. */
import { readFile } from 'node:fs/promises';

/** The other types are V8's own data, such as compiled code, which grows while it optimizes. */
const COUNTED = new Set(['object', 'closure', 'string', 'concatenated string', 'sliced string']);

/**
 * The number of retained objects by constructor or function name. Strings are counted together.
 *
 * @param ignored objects that only instances of these classes retain are not counted
 */
export async function countObjects(
  file: string,
  ignored: readonly string[],
): Promise<Map<string, number>> {
  const { snapshot, nodes, edges, strings } = JSON.parse(await readFile(file, 'utf8'));
  const { node_fields: nodeFields, edge_fields: edgeFields } = snapshot.meta;
  const [nodeTypes] = snapshot.meta.node_types;
  const [edgeTypes] = snapshot.meta.edge_types;
  // Nodes and edges are identified by their offsets. The edges are stored in the order of their nodes.
  const ofNode = (node: number, field: string): number => nodes[node + nodeFields.indexOf(field)];
  const ofEdge = (edge: number, field: string): number => edges[edge + edgeFields.indexOf(field)];
  const firstEdges = [0];
  for (let node = 0, edge = 0; node < nodes.length; node += nodeFields.length) {
    edge += ofNode(node, 'edge_count') * edgeFields.length;
    firstEdges.push(edge);
  }

  const counts = new Map<string, number>();
  const retained = new Set([0]);
  for (const node of retained) {
    const type = nodeTypes[ofNode(node, 'type')];
    const name = strings[ofNode(node, 'name')];
    if (type === 'object' && ignored.includes(name)) continue;
    const kind = type.endsWith('string') ? 'string' : `${type} ${name}`;
    if (COUNTED.has(type)) counts.set(kind, (counts.get(kind) ?? 0) + 1);
    const index = node / nodeFields.length;
    for (let edge = firstEdges[index]; edge < firstEdges[index + 1]; edge += edgeFields.length)
      if (edgeTypes[ofEdge(edge, 'type')] !== 'weak') retained.add(ofEdge(edge, 'to_node'));
  }
  return counts;
}
