/** A period during which no database process may be started. */
import { once } from 'node:events';
import { anySignal } from '../any-signal.js';

export class Suspension {
  #current: AbortController | undefined;

  get isActive(): boolean {
    return this.#current !== undefined;
  }

  begin(): void {
    this.#current ??= new AbortController();
  }

  end(): void {
    this.#current?.abort();
    this.#current = undefined;
  }

  /** Resolves when no suspension is active. @throws the reason of `signal` if it aborts first */
  async waitForEnd(signal: AbortSignal): Promise<void> {
    while (this.#current !== undefined) {
      signal.throwIfAborted();
      await once(anySignal(signal, this.#current.signal), 'abort');
    }
    signal.throwIfAborted();
  }
}
