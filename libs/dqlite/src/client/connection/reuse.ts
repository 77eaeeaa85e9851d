/** Lets the dialer of a stream take it out of use without interrupting a statement or a transaction. */
import type { Duplex } from 'node:stream';

const conditions = new WeakMap<Duplex, () => boolean>();

/** Once `condition` returns false, a pool closes `stream` instead of passing it to the next caller. */
export function reuseWhile(stream: Duplex, condition: () => boolean): void {
  conditions.set(stream, condition);
}

export function mayReuse(stream: Duplex): boolean {
  return conditions.get(stream)?.() ?? true;
}
