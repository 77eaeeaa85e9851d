/**
 * Checks transactions on append-only lists, as Elle does. Each list records the order of its appends, which gives the
 * dependencies between transactions. A dependency cycle proves that no serial order exists.
 */
import { cycles, type Edge } from './graph.js';
import {
  element,
  observeLists,
  type ListObservations,
  type ListOperation,
} from './list-observations.js';
import { realTimeEdges } from './real-time.js';
import { verdict, type Verdict, type Violation } from './violation.js';

export type { ListResult, ListCall, ListOperation, ListStep } from './list-observations.js';

/**
 * Checks strict serializability: one serial order must explain all results and agree with real time. Read-only
 * transactions at the `leader` level are exempt from the real-time order.
 */
export function checkLists(history: readonly ListOperation[]): Verdict {
  const observations = observeLists(history);
  const edges = [...dependencies(history, observations), ...clock(history, observations)];
  const found = cycles(history.length, edges).map((cycle) => describe(cycle, history));
  return verdict([...observations.violations, ...found]);
}

function dependencies(history: readonly ListOperation[], observations: ListObservations): Edge[] {
  const { reads, writers, versions } = observations;
  const edges: Edge[] = [];
  const add = (
    kind: Edge['kind'],
    from: number | undefined,
    to: number | undefined,
    why: string,
  ) => {
    if (from !== undefined && to !== undefined && from !== to) edges.push({ from, to, kind, why });
  };
  const writer = (key: string, value: number | undefined): number | undefined =>
    value === undefined ? undefined : writers.get(element(key, value));
  for (const [key, version] of versions) {
    version.forEach((value, at) => {
      const next = version[at + 1];
      add('ww', writer(key, value), writer(key, next), `list ${key}: ${value}, then ${next}`);
    });
  }
  const unseen = acknowledgedButUnseen(history, observations);
  for (const { transaction, key, seen } of reads) {
    const version = versions.get(key) ?? [];
    const last = seen.at(-1);
    add('wr', writer(key, last), transaction, `read ${last} in list ${key}`);
    const overwritten = version[seen.length];
    add('rw', transaction, writer(key, overwritten), `did not see ${overwritten} in list ${key}`);
    if (seen.length < version.length) continue;
    for (const value of unseen.get(key) ?? []) {
      add('rw', transaction, writer(key, value), `did not see ${value} in list ${key}`);
    }
  }
  return edges;
}

/** Acknowledged appends that no read observed. They must come after the longest observed version. */
function acknowledgedButUnseen(
  history: readonly ListOperation[],
  { versions }: ListObservations,
): Map<string, number[]> {
  const seen = new Set(
    [...versions].flatMap(([key, version]) => version.map((value) => element(key, value))),
  );
  const unseen = new Map<string, number[]>();
  for (const { call, outcome } of history) {
    if (outcome !== 'ok') continue;
    for (const step of call.steps) {
      if (step.kind !== 'append' || seen.has(element(step.key, step.value))) continue;
      unseen.set(step.key, [...(unseen.get(step.key) ?? []), step.value]);
    }
  }
  return unseen;
}

function clock(history: readonly ListOperation[], { versions, writers }: ListObservations): Edge[] {
  const happened = new Set(
    [...versions].flatMap(([key, version]) =>
      version.map((value) => writers.get(element(key, value))),
    ),
  );
  const spans = history.map(({ began, ended, outcome, call }, at) => {
    if (outcome === 'ok' && !call.mayBeStale) return { began, ended };
    // An observed transaction with an unknown outcome has a known start, but no known end.
    if (outcome === 'unknown' && happened.has(at))
      return { began, ended: Number.POSITIVE_INFINITY };
    return { began: Number.NEGATIVE_INFINITY, ended: Number.POSITIVE_INFINITY };
  });
  return realTimeEdges(spans);
}

/** Names the anomaly that a cycle proves, in Adya's terms. */
function describe(cycle: readonly Edge[], history: readonly ListOperation[]): Violation {
  const kinds = cycle.map(({ kind }) => kind);
  const antiDependencies = kinds.filter((kind) => kind === 'rw').length;
  const phenomenon =
    antiDependencies > 1
      ? 'G2'
      : antiDependencies === 1
        ? 'G-single'
        : kinds.includes('wr')
          ? 'G1c'
          : 'G0';
  const strictly = kinds.includes('rt') ? ', given when they ended and began' : '';
  return {
    what: `${cycle.length} transactions on lists have no order${strictly} (${phenomenon})`,
    evidence: cycle.map(({ from, to, kind, why }) => {
      const { began, ended, client } = history[from] ?? { began: 0, ended: 0, client: -1 };
      return `T${from} (client ${client}, ${began.toFixed(1)}-${ended.toFixed(1)} ms) ${kind} T${to}: ${why}`;
    }),
  };
}
