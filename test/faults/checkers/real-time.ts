/** The real-time order: one transaction precedes another if it finished before the other started. */
import type { Edge } from './graph.js';

/** The interval during which a transaction ran. */
export interface Span {
  readonly began: number;
  /** Infinity if the end is unknown. */
  readonly ended: number;
}

/** Returns the real-time edges without those that follow by transitivity. */
export function realTimeEdges(spans: readonly Span[]): Edge[] {
  const edges: Edge[] = [];
  const events = spans.flatMap(({ began, ended }, at) => [
    { time: began, at, isBegin: true },
    ...(Number.isFinite(ended) ? [{ time: ended, at, isBegin: false }] : []),
  ]);
  // On a tie, the start comes first, which makes the two transactions concurrent.
  events.sort((a, b) => a.time - b.time || Number(b.isBegin) - Number(a.isBegin));
  /** Finished transactions that are not yet known to precede another finished one. */
  const frontier = new Set<number>();
  const predecessors = new Map<number, readonly number[]>();
  for (const { at, isBegin } of events) {
    if (isBegin) {
      const before = [...frontier];
      predecessors.set(at, before);
      for (const from of before) edges.push({ from, to: at, kind: 'rt', why: 'ended before' });
    } else {
      for (const from of predecessors.get(at) ?? []) frontier.delete(from);
      frontier.add(at);
    }
  }
  return edges;
}
