/** Detects a database process that is alive but does not respond: deadlocked, stopped, or stuck in a statement. */
import type { Duplex } from 'node:stream';
import { sleep as pause } from '../timers.js';
import { EngineRequests } from './engine-requests.js';

/** The longest interval between two probes, in milliseconds. */
const PROBE_INTERVAL_MS = 1_000;

export interface StallWatchOptions {
  /** Opens a connection to the engine. */
  readonly dial: (signal: AbortSignal) => Promise<Duplex>;
  readonly timeoutMs: number;
  /** Called once, when the engine has not responded for `timeoutMs`. The watch ends then. */
  readonly onStalled: () => void;
}

/** Counts intervals instead of reading a clock, so that a pause of this process or of the machine is not a stall. */
export class StallWatch {
  readonly #options: StallWatchOptions;
  readonly #closing = new AbortController();
  #engine: EngineRequests | undefined;
  #isProbing = false;
  #unresponsiveMs = 0;

  constructor(options: StallWatchOptions) {
    this.#options = options;
    // It rejects only when the watch is closed.
    this.#watch().catch(() => undefined);
  }

  /** How long the engine has been unresponsive, in milliseconds; 0 while it responds. */
  get unresponsiveMs(): number {
    return this.#unresponsiveMs;
  }

  close(): void {
    this.#closing.abort();
    this.#engine?.close();
  }

  async #watch(): Promise<void> {
    const { timeoutMs, onStalled } = this.#options;
    const intervalMs = Math.min(PROBE_INTERVAL_MS, timeoutMs / 4);
    while (this.#unresponsiveMs < timeoutMs) {
      await pause(intervalMs, undefined, { signal: this.#closing.signal, ref: false });
      if (this.#isProbing) this.#unresponsiveMs += intervalMs;
      else void this.#probe();
    }
    this.close();
    onStalled();
  }

  async #probe(): Promise<void> {
    const { signal } = this.#closing;
    this.#isProbing = true;
    try {
      this.#engine ??= new EngineRequests(await this.#options.dial(signal), signal);
      await this.#engine.leader();
      this.#unresponsiveMs = 0;
    } catch {
      // Clients are disconnected before a leadership transfer. The next probe connects again.
      this.#engine?.close();
      this.#engine = undefined;
    } finally {
      this.#isProbing = false;
    }
  }
}
