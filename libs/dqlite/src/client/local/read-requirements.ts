/** Decides how far a node must have applied the log before it answers a member's local read. No I/O and no clock. */
import type { Position } from '../../wire/index.js';

/** `position` covers every write that was acknowledged before the time `at`. */
interface Confirmation {
  readonly at: number;
  readonly position: Position;
}

/** Limits the list of a member whose copy stays behind. */
const MAX_CONFIRMATIONS = 16;

export class ReadRequirements {
  /** Covers everything that this member has acknowledged, or read at the `local` level. */
  #observed: Position = {
    term: 0,
    index: 0,
    entryTerm: 0,
    isLeader: false,
    nodeId: 0n,
    configurationIndex: 0,
  };
  /** Oldest first. An older one asks less of the copy, so it is kept until the copy has reached a newer one. */
  #confirmations: Confirmation[] = [];
  #invalidatedAt = -Infinity;

  /** Makes later reads see everything up to `position`. */
  observe(position: Position): void {
    this.#observed = later(this.#observed, position);
  }

  /** Makes later reads see everything that was committed before the time `now`. */
  invalidate(now: number): void {
    this.#invalidatedAt = now;
    this.#confirmations = [];
  }

  /** Confirmations must arrive in the order of `at`. */
  confirm(at: number, position: Position): void {
    if (at < this.#invalidatedAt) return;
    if (this.#confirmations.push({ at, position }) > MAX_CONFIRMATIONS)
      this.#confirmations.splice(1, 1);
  }

  /** Records that the local copy has applied `index`. */
  reached(index: number): void {
    while ((this.#confirmations[1]?.position.index ?? Infinity) <= index)
      this.#confirmations.shift();
  }

  /** The position that a read needs in order to be current at the given time; undefined if that is unknown. */
  positionFor(currentAt: number): Position | undefined {
    const confirmation = this.#confirmations.find(({ at }) => at >= currentAt);
    return confirmation && later(this.#observed, confirmation.position);
  }
}

/** The higher term, and the higher index with the term of its entry. */
function later(a: Position, b: Position): Position {
  const isAhead = b.index > a.index || (b.index === a.index && a.entryTerm === 0);
  const [ahead, { term }] = isAhead ? [b, a] : [a, b];
  return ahead.term >= term ? ahead : { ...ahead, term };
}
