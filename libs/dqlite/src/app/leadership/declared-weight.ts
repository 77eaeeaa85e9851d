/** Publishes this member's rank as its node's weight, which members of every release can read. */
import { callLocalNode } from '../local-node.js';
import type { ResolvedOptions } from '../options.js';

const TIMEOUT_MS = 5_000;

export class DeclaredWeight {
  readonly #options: Pick<ResolvedOptions, 'host' | 'address'>;
  #wanted: bigint;
  /** The node's weight, or `undefined` if it is unknown. */
  #declared: bigint | undefined = 0n;
  #requests = 0;

  constructor(options: Pick<ResolvedOptions, 'host' | 'address' | 'weight'>) {
    this.#options = options;
    this.#wanted = options.weight;
  }

  /** Sends a request only if the node may have another weight. */
  async set(weight: bigint, signal: AbortSignal): Promise<void> {
    this.#wanted = weight;
    if (this.#declared === weight) return;
    this.#declared = undefined;
    const wait = { signal, deadlineMs: TIMEOUT_MS };
    const isAlone = this.#requests === 0;
    this.#requests += 1;
    try {
      await callLocalNode(this.#options, wait, (node) => node.weight(weight, wait));
      // Concurrent requests can arrive in any order, so the next call repeats them.
      if (isAlone && this.#wanted === weight) this.#declared = weight;
    } finally {
      this.#requests -= 1;
    }
  }

  /** Call this when the node may have restarted, which resets its weight to 0. */
  invalidate(): void {
    if (this.#declared !== 0n) this.#declared = undefined;
  }

  /** Declares the weight again, unless it is 0. */
  renew(signal: AbortSignal): Promise<void> {
    this.invalidate();
    return this.set(this.#wanted, signal);
  }
}
