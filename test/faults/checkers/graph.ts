/** A dependency graph of transactions, and the search for cycles in it. */

/** A dependency. Two transactions can have several of different kinds. */
export interface Edge {
  readonly from: number;
  readonly to: number;
  /**
   * `ww`: `to` overwrote `from`. `wr`: `to` read the write of `from`. `rw`: `to` overwrote what `from` read. `rt`:
   * `from` finished before `to` started.
   */
  readonly kind: 'ww' | 'wr' | 'rw' | 'rt';
  /** The observation from which the edge was inferred. */
  readonly why: string;
}

/** Returns a short cycle for each strongly connected component, or none if the graph is acyclic. */
export function cycles(nodes: number, edges: readonly Edge[]): Edge[][] {
  const outgoing: Edge[][] = Array.from({ length: nodes }, () => []);
  for (const edge of edges) outgoing[edge.from]?.push(edge);
  return components(outgoing)
    .filter((component) => component.length > 1)
    .map((component) => cycleWithin(new Set(component), outgoing));
}

/** The shortest cycle through one node of a strongly connected component. */
function cycleWithin(component: ReadonlySet<number>, outgoing: readonly Edge[][]): Edge[] {
  const [start = 0] = component;
  const reachedBy = new Map<number, Edge>();
  const queue = [start];
  for (const node of queue) {
    for (const edge of outgoing[node] ?? []) {
      if (edge.to === start) return [...pathTo(node, start, reachedBy), edge];
      if (!component.has(edge.to) || reachedBy.has(edge.to)) continue;
      reachedBy.set(edge.to, edge);
      queue.push(edge.to);
    }
  }
  throw new Error('a strongly connected component has no cycle');
}

function pathTo(node: number, start: number, reachedBy: ReadonlyMap<number, Edge>): Edge[] {
  const path: Edge[] = [];
  for (let at = node; at !== start;) {
    const edge = reachedBy.get(at);
    if (edge === undefined) throw new Error('a node on the path has no incoming edge');
    path.unshift(edge);
    at = edge.from;
  }
  return path;
}

/** Tarjan's algorithm for strongly connected components. It is iterative because histories are long. */
function components(outgoing: readonly Edge[][]): number[][] {
  const index = new Int32Array(outgoing.length).fill(-1);
  const low = new Int32Array(outgoing.length);
  const onStack = new Uint8Array(outgoing.length);
  const stack: number[] = [];
  const found: number[][] = [];
  let next = 0;

  const enter = (node: number, work: { node: number; edge: number }[]): void => {
    index[node] = low[node] = next;
    next += 1;
    stack.push(node);
    onStack[node] = 1;
    work.push({ node, edge: 0 });
  };

  for (let root = 0; root < outgoing.length; root += 1) {
    if (index[root] !== -1) continue;
    const work: { node: number; edge: number }[] = [];
    enter(root, work);
    for (let top = work.at(-1); top !== undefined; top = work.at(-1)) {
      const { node } = top;
      const edge = outgoing[node]?.[top.edge];
      if (edge !== undefined) {
        top.edge += 1;
        if (index[edge.to] === -1) enter(edge.to, work);
        else if (onStack[edge.to]) low[node] = Math.min(low[node] ?? 0, index[edge.to] ?? 0);
        continue;
      }
      work.pop();
      const parent = work.at(-1);
      if (parent) low[parent.node] = Math.min(low[parent.node] ?? 0, low[node] ?? 0);
      if (low[node] !== index[node]) continue;
      const component = stack.splice(stack.indexOf(node));
      for (const member of component) onStack[member] = 0;
      found.push(component);
    }
  }
  return found;
}
