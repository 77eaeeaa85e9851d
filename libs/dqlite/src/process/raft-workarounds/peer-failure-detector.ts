/**
 * Tracks which peers are sending Raft messages. A host that loses power, is partitioned or freezes closes no
 * connection.
 */
import type { Duplex } from 'node:stream';
import { clearInterval, setInterval } from '../../timers.js';

/**
 * Silence is counted in checks, one per network latency. A leader sends a message at least every second check. Silence
 * is reported at each multiple of this count. A lower value causes needless probes, and a higher one slows failover.
 */
const REPORT_EVERY = 4;
/** After this many checks, the peer counts as lost. With a lower value, packet loss causes elections. */
const LOST_AFTER = 8;
/** Raft's election timeout, in checks. */
export const ELECTION_TIMEOUT = 15;
/** The shortest interval between two checks, in milliseconds. */
export const MIN_CHECK_INTERVAL_MS = 20;

/** Peers are identified by their address in the Raft configuration. */
export class PeerFailureDetector {
  readonly #streams = new Map<Duplex, string>();
  /** Counts checks rather than time, so that a pause of this process does not count as silence of its peers. */
  readonly #silentChecks = new Map<string, number>();
  readonly #onSilence: () => void;
  readonly #timer: NodeJS.Timeout;

  /** @param onSilence - called when a peer has gone silent, and repeatedly until Raft's election timeout */
  constructor(latencyMs: number, onSilence: () => void) {
    this.#onSilence = onSilence;
    this.#timer = setInterval(() => this.#check(), Math.max(latencyMs, MIN_CHECK_INTERVAL_MS));
    this.#timer.unref();
  }

  /** Attributes the data that `stream` receives to `peer`. */
  listen(stream: Duplex, peer: string): void {
    const resetSilence = (): void => {
      this.#silentChecks.set(peer, 0);
    };
    const forget = (): void => void this.#streams.delete(stream);
    resetSilence();
    this.#streams.set(stream, peer);
    stream.on('data', resetSilence).once('end', forget).once('close', forget);
  }

  /** Whether the peer has an open Raft connection to this node. */
  isConnected(peer: string): boolean {
    return [...this.#streams.values()].includes(peer);
  }

  /** Whether a previously active peer has been silent for about half an election timeout. */
  isSilent(peer: string): boolean {
    return (this.#silentChecks.get(peer) ?? 0) >= LOST_AFTER;
  }

  /** Whether the peer has sent something within an election timeout. */
  isInContact(peer: string): boolean {
    return (this.#silentChecks.get(peer) ?? Infinity) < ELECTION_TIMEOUT;
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #check(): void {
    let shouldReport = false;
    for (const [peer, checks] of this.#silentChecks) {
      const now = checks + 1;
      this.#silentChecks.set(peer, now);
      shouldReport ||= now <= ELECTION_TIMEOUT && now % REPORT_EVERY === 0;
    }
    // Do not count a paused stream as silent, because it has data that the local node has not read yet.
    for (const [stream, peer] of this.#streams) {
      if (stream.isPaused()) this.#silentChecks.set(peer, 0);
    }
    if (shouldReport) this.#onSilence();
  }
}
