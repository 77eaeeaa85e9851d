/**
 * Detects a database process that is alive but makes no progress. Either it does not respond (deadlocked, stopped, or
 * stuck in a statement), or it is a leader that has stopped applying committed entries.
 */
import type { Duplex } from 'node:stream';
import { alignedMs, sleep } from '../timers.js';
import { NodeRequests } from './node-requests.js';

/** The longest interval between two probes, in milliseconds. */
const PROBE_INTERVAL_MS = 1_000;

export type StallCause = 'unresponsive' | 'not-applying';

export interface StallWatchOptions {
  /** Opens a connection to the node. */
  readonly dial: (signal: AbortSignal) => Promise<Duplex>;
  /** Reads the index of the first committed entry that the leader has not applied; 0 if there is none. */
  readonly waitingIndex: (signal: AbortSignal) => Promise<bigint>;
  readonly timeoutMs: number;
  /** Called once, when a stall has lasted for `timeoutMs`. The watch ends then. */
  readonly onStalled: (cause: StallCause) => void;
}

/** Counts intervals instead of reading a clock, so that a pause of this process or of the machine is not a stall. */
export class StallWatch {
  /** How long the node has been unresponsive, in milliseconds; 0 while it responds. */
  unresponsiveMs = 0;
  /** How long the same committed entry has waited to be applied, in milliseconds; 0 while the leader makes progress. */
  notApplyingMs = 0;
  readonly #options: StallWatchOptions;
  readonly #closing = new AbortController();
  #dialing: AbortController | undefined;
  #connection: NodeRequests | undefined;
  #isProbing = false;
  #waitingIndex = 0n;

  constructor(options: StallWatchOptions) {
    this.#options = options;
    // It rejects only when the watch is closed.
    this.#watch().catch(() => undefined);
  }

  close(): void {
    this.#closing.abort();
    this.#dialing?.abort();
    this.#connection?.close();
  }

  async #watch(): Promise<void> {
    const { timeoutMs, onStalled } = this.#options;
    const intervalMs = Math.min(PROBE_INTERVAL_MS, timeoutMs / 4);
    while (this.unresponsiveMs < timeoutMs && this.notApplyingMs < timeoutMs) {
      await sleep(alignedMs(intervalMs), { signal: this.#closing.signal, ref: false });
      if (this.#isProbing) {
        this.unresponsiveMs += intervalMs;
        // Abort a slow dial, because Node drops its response if this process has no free file descriptor.
        if (this.unresponsiveMs >= timeoutMs / 2) this.#dialing?.abort();
      } else void this.#probe(intervalMs);
    }
    this.close();
    onStalled(this.unresponsiveMs < timeoutMs ? 'not-applying' : 'unresponsive');
  }

  async #probe(intervalMs: number): Promise<void> {
    const { signal } = this.#closing;
    this.#isProbing = true;
    try {
      this.#connection ??= new NodeRequests(await this.#dial(), signal);
      await this.#connection.leader();
      const index = await this.#options.waitingIndex(signal);
      this.unresponsiveMs = 0;
      // Only a probe with a response counts, because the index of an unresponsive node is stale.
      const isSameEntry = index !== 0n && index === this.#waitingIndex;
      this.notApplyingMs = isSameEntry ? this.notApplyingMs + intervalMs : 0;
      this.#waitingIndex = index;
    } catch {
      // A hung node refuses connections once its accept queue is full. Only a process that is running closes one, as
      // it does before a leadership transfer.
      this.unresponsiveMs = this.#connection === undefined ? this.unresponsiveMs + intervalMs : 0;
      this.#connection?.close();
      this.#connection = undefined;
    } finally {
      this.#isProbing = false;
    }
  }

  #dial(): Promise<Duplex> {
    this.#dialing = new AbortController();
    return this.#options.dial(this.#dialing.signal);
  }
}
