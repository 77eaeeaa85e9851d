/**
 * Checks whether the history of one object is linearizable: whether each operation can take effect at one instant
 * between its start and its end. Uses the search of Wing and Gong, with Lowe's cache of visited configurations.
 */
import type { Operation } from '../history/operation.js';

/** The sequential specification of the object. States are strings. */
export interface Model<Call, Result> {
  readonly initial: string;
  /**
   * Returns the state after `call`, or undefined if the object could not have returned `result`. If the result is
   * unknown, the call must be possible in every state.
   */
  step(
    state: string,
    call: Call,
    result: { readonly value: Result } | undefined,
  ): string | undefined;
}

export type Linearizability = 'yes' | 'no' | 'undecided';

/** The call or the return of an operation, in a list ordered by time. */
interface Event {
  readonly operation: number;
  readonly isCall: boolean;
  previous: Event | undefined;
  next: Event | undefined;
}

/** The search gives up after this many configurations, which takes a few seconds and a few hundred megabytes. */
const MAX_CONFIGURATIONS = 500_000;

/**
 * @param operations the operations on one object. Failed operations had no effect and are ignored. An operation with an
 * unknown outcome may take effect at any time after its start, or never, which is equivalent to the very end.
 */
export function linearizability<Call, Result>(
  operations: readonly Operation<Call, Result>[],
  model: Model<Call, Result>,
  maxConfigurations: number = MAX_CONFIGURATIONS,
): Linearizability {
  const relevant = operations.filter(({ outcome }) => outcome !== 'failed');
  const { head, returns } = timeline(relevant);
  const done = new Uint32Array(Math.ceil(relevant.length / 32));
  const seen = new Set<string>();
  const path: { readonly call: Event; readonly state: string }[] = [];
  let unfinished = relevant.filter(({ outcome }) => outcome === 'ok').length;
  let state = model.initial;
  let event = head.next;

  for (;;) {
    // The remaining operations have unknown outcomes, and may never have taken effect.
    if (unfinished === 0 || event === undefined) return 'yes';
    if (event.isCall) {
      const operation = relevant[event.operation];
      const next = operation && stepOf(model, state, operation);
      if (next !== undefined) {
        flip(done, event.operation);
        const configuration = `${done.join()} ${next}`;
        if (!seen.has(configuration)) {
          if (seen.size >= maxConfigurations) return 'undecided';
          seen.add(configuration);
          path.push({ call: event, state });
          state = next;
          if (operation?.outcome === 'ok') unfinished -= 1;
          lift(event, returns[event.operation]);
          event = head.next;
          continue;
        }
        flip(done, event.operation);
      }
      event = event.next;
      continue;
    }
    // This operation returns before its call could be linearized. Backtrack.
    const last = path.pop();
    if (last === undefined) return 'no';
    state = last.state;
    flip(done, last.call.operation);
    if (relevant[last.call.operation]?.outcome === 'ok') unfinished += 1;
    unlift(last.call, returns[last.call.operation]);
    event = last.call.next;
  }
}

function stepOf<Call, Result>(
  model: Model<Call, Result>,
  state: string,
  operation: Operation<Call, Result>,
): string | undefined {
  const result = operation.outcome === 'ok' ? { value: operation.result } : undefined;
  return model.step(state, operation.call, result);
}

/** Builds the list of calls and returns in time order. An operation with an unknown outcome has no return. */
function timeline<Call, Result>(
  operations: readonly Operation<Call, Result>[],
): { head: Event; returns: (Event | undefined)[] } {
  const make = (operation: number, isCall: boolean): Event => ({
    operation,
    isCall,
    previous: undefined,
    next: undefined,
  });
  const returns = operations.map(({ outcome }, at) =>
    outcome === 'ok' ? make(at, false) : undefined,
  );
  const timed = operations.flatMap((operation, at) => {
    const end = returns[at];
    const call = { time: operation.began, event: make(at, true) };
    return end === undefined ? [call] : [call, { time: operation.ended, event: end }];
  });
  // On a tie, the call comes first, which makes the two operations concurrent.
  timed.sort((a, b) => a.time - b.time || Number(b.event.isCall) - Number(a.event.isCall));
  const head = make(-1, true);
  let last = head;
  for (const { event } of timed) {
    event.previous = last;
    last.next = event;
    last = event;
  }
  return { head, returns };
}

function lift(call: Event, end: Event | undefined): void {
  remove(call);
  if (end !== undefined) remove(end);
}

/** Reverses `lift` in the opposite order, so that each event's neighbors are still valid. */
function unlift(call: Event, end: Event | undefined): void {
  if (end !== undefined) insert(end);
  insert(call);
}

function remove(event: Event): void {
  if (event.previous) event.previous.next = event.next;
  if (event.next) event.next.previous = event.previous;
}

function insert(event: Event): void {
  if (event.previous) event.previous.next = event;
  if (event.next) event.next.previous = event;
}

function flip(bits: Uint32Array, at: number): void {
  const word = at >>> 5;
  bits[word] = (bits[word] ?? 0) ^ (1 << (at & 31));
}
