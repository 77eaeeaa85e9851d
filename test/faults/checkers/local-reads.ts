/** Checks what local reads have seen. The rules are the same wherever a read was answered. */
import {
  describeOperation,
  ENTRIES_PER_WRITE,
  SLOTS,
  successful,
  type LocalOperation,
} from '../history/local-reads.js';
import { verdict, type Verdict, type Violation } from './violation.js';

/** An operation which shows that the log had at least `length` entries when it ended. */
interface LowerBound {
  readonly operation: LocalOperation;
  readonly length: number;
}

export function checkLocalReads(history: readonly LocalOperation[]): Verdict {
  const log = successful(history, 'log').at(-1)?.result.ids;
  if (log === undefined) return { violations: [], undecided: ['the final log is missing'] };
  const lengthAfter = new Map(log.map((id, at) => [id, at + 1]));
  const reads = successful(history, 'read');
  const seen = reads.map((operation) => ({ operation, length: operation.result.snapshot.length }));
  const written = successful(history, 'write').map((operation) => ({
    operation,
    length: lengthAfter.get(operation.call.id) ?? 0,
  }));
  const anyWrite = highestBefore(written);
  const violations = [...checkWrites(history, log), ...checkSnapshots(history, log)];
  let stale = 0;
  for (const host of new Set(reads.map(({ call }) => call.host))) {
    const isOwn = ({ operation }: LowerBound): boolean => operation.call.host === host;
    const ownWrite = highestBefore(written.filter(isOwn));
    const ownRead = highestBefore(seen.filter(isOwn));
    for (const { operation: read, length } of seen.filter(isOwn)) {
      const { began, call } = read;
      for (const [what, bound] of [
        ['a read missed a write that its member had acknowledged', ownWrite(began)],
        ["a member's reads went backwards", ownRead(began)],
        ['a read missed a write older than maxStalenessMs', anyWrite(began - call.maxStalenessMs)],
      ] as const) {
        if (bound === undefined || bound.length <= length) continue;
        const earlier = `${describeOperation(bound.operation)}, at length ${bound.length}`;
        violations.push({ what, evidence: [earlier, describeOperation(read)] });
      }
      if ((anyWrite(began)?.length ?? 0) > length) stale += 1;
    }
  }
  return verdict(violations, { 'stale reads': stale });
}

/** Returns a lookup of the highest bound among the operations that ended before a time. */
function highestBefore(bounds: readonly LowerBound[]): (time: number) => LowerBound | undefined {
  const rising: LowerBound[] = [];
  for (const bound of bounds.toSorted((a, b) => a.operation.ended - b.operation.ended)) {
    if (bound.length > (rising.at(-1)?.length ?? 0)) rising.push(bound);
  }
  return (time) => {
    let [low, high] = [0, rising.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((rising[middle]?.operation.ended ?? Infinity) < time) low = middle + 1;
      else high = middle;
    }
    return rising[low - 1];
  };
}

function checkWrites(history: readonly LocalOperation[], log: readonly number[]): Violation[] {
  const allowed = { ok: [ENTRIES_PER_WRITE], failed: [0], unknown: [0, ENTRIES_PER_WRITE] };
  const entries = new Map<number, number>();
  for (const id of log) entries.set(id, (entries.get(id) ?? 0) + 1);
  return history.flatMap((operation) => {
    const { call, outcome } = operation;
    if (call.kind !== 'write') return [];
    const count = entries.get(call.id) ?? 0;
    if (allowed[outcome].includes(count)) return [];
    const what = `a write with the outcome '${outcome}' has ${count} entries in the log`;
    return [{ what, evidence: [describeOperation(operation)] }];
  });
}

function checkSnapshots(history: readonly LocalOperation[], log: readonly number[]): Violation[] {
  return [...successful(history, 'read'), ...successful(history, 'probe')].flatMap((operation) => {
    const { snapshot } = operation.result;
    if (snapshot === undefined) return [];
    const expected = slotsAt(log, snapshot.length)?.join();
    if (snapshot.slots.join() === expected) return [];
    const evidence = [
      describeOperation(operation),
      `committed at that length: ${expected ?? 'nothing'}`,
    ];
    return [{ what: 'a read did not see one snapshot of committed data', evidence }];
  });
}

/** Returns undefined if no commit has left the log at this length. */
function slotsAt(log: readonly number[], length: number): number[] | undefined {
  if (length > log.length || length % ENTRIES_PER_WRITE !== 0) return undefined;
  const slots = Array.from({ length: SLOTS }, () => 0);
  for (let position = Math.max(1, length - SLOTS + 1); position <= length; position += 1) {
    slots[position % SLOTS] = log[position - 1] ?? 0;
  }
  return slots;
}
