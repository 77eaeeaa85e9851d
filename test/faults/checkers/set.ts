/** Checks a grow-only set: it contains every acknowledged element, and only elements that may have been added. */
import type { Operation } from '../history/operation.js';
import { verdict, type Verdict, type Violation } from './violation.js';

export type SetCall =
  | { readonly kind: 'add'; readonly element: number }
  /** A read at the `leader` level may miss recently acknowledged elements. */
  | { readonly kind: 'read'; readonly mayBeStale: boolean };

/** A read returns the elements. An addition returns `null`. */
export type SetResult = readonly number[] | null;
export type SetOperation = Operation<SetCall, SetResult>;

export function checkSet(history: readonly SetOperation[]): Verdict {
  const violations: Violation[] = [];
  const additions = new Map<number, SetOperation>();
  for (const operation of history) {
    if (operation.call.kind === 'add') additions.set(operation.call.element, operation);
  }
  for (const operation of history) {
    if (operation.outcome !== 'ok' || operation.call.kind !== 'read') continue;
    const elements = operation.result ?? [];
    const present = new Set(elements);
    const where = `read by client ${operation.client}, ${operation.began.toFixed(1)} ms`;
    const blame = (what: string, wrong: readonly number[]): void => {
      if (wrong.length > 0) violations.push({ what, evidence: [where, wrong.join(', ')] });
    };
    blame(
      'the set lost acknowledged elements',
      operation.call.mayBeStale ? [] : missing(additions, present, operation.began),
    );
    const unknown = [...present].filter((it) => !additions.has(it));
    blame('the set holds elements that were never added', unknown);
    blame(
      'the set holds elements whose addition failed',
      [...present].filter((it) => additions.get(it)?.outcome === 'failed'),
    );
    blame(
      'the set holds elements before they were added',
      [...present].filter((it) => (additions.get(it)?.began ?? 0) > operation.ended),
    );
    if (present.size === elements.length) continue;
    blame(
      'the set holds an element twice',
      elements.filter((it, at) => elements.indexOf(it) !== at),
    );
  }
  return verdict(violations);
}

/** The elements that were acknowledged before the read started and that the read lacks. */
function missing(
  additions: ReadonlyMap<number, SetOperation>,
  present: ReadonlySet<number>,
  began: number,
): number[] {
  return [...additions]
    .filter(([it, { outcome, ended }]) => outcome === 'ok' && ended < began && !present.has(it))
    .map(([it]) => it);
}
