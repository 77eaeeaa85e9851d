/** Lets the callers in this process compete for a lock one at a time, in the order of their arrival. */
import { pause } from '../common/signals.js';

export class KeyedMutex {
  /** For each key that is taken, the callers that wait for it. Aborting a controller passes the key to its caller. */
  private readonly waiting = new Map<string, Set<AbortController>>();

  /** @returns whether the caller has the key. It must then call {@link release} once. */
  async acquire(key: string, timeoutMs: number, signal: AbortSignal): Promise<boolean> {
    const queue = this.waiting.get(key);
    if (queue === undefined) {
      this.waiting.set(key, new Set());
      return true;
    }
    const granted = new AbortController();
    queue.add(granted);
    await pause(timeoutMs, granted.signal, signal);
    queue.delete(granted);
    return granted.signal.aborted;
  }

  isTaken(key: string): boolean {
    return this.waiting.has(key);
  }

  release(key: string): void {
    const queue = this.waiting.get(key);
    const [next] = queue ?? [];
    if (next === undefined) {
      this.waiting.delete(key);
      return;
    }
    queue?.delete(next);
    next.abort(null);
  }
}
