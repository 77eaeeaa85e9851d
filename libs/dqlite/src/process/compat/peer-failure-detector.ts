/** Tracks which peers are sending Raft messages. A host that has lost power, is cut off or is frozen closes no connection. */
import type { Duplex } from 'node:stream';
import { clearInterval, setInterval } from '../../timers.js';

/**
 * Silence is counted in checks, one for each network latency; a leader sends something in every second one. After this
 * many, and after each further multiple, the silence is reported. Lower: more needless probes. Higher: slower failover.
 */
const NOTICED_AFTER = 4;
/** After this many checks the peer counts as lost. Lower: a network that drops packets causes elections. */
const MISSED_AFTER = 8;
/** Raft's own election timeout. */
const ELECTION_TIMEOUT = 15;
/** The shortest interval between two checks, in milliseconds. */
export const SHORTEST_LOOK_MS = 20;

/** Peers are identified by their address in the Raft configuration. */
export class HeardPeers {
  readonly #streams = new Map<Duplex, string>();
  /** Counts checks rather than time: a process that was not scheduled has heard nothing, through no fault of its peers. */
  readonly #silentChecks = new Map<string, number>();
  readonly #onSilence: () => void;
  readonly #timer: NodeJS.Timeout;

  /** @param onSilence - called when a peer has fallen silent, and again until Raft has noticed it too */
  constructor(latencyMs: number, onSilence: () => void) {
    this.#onSilence = onSilence;
    this.#timer = setInterval(() => this.#check(), Math.max(latencyMs, SHORTEST_LOOK_MS));
    this.#timer.unref();
  }

  /** Attributes what `stream` receives to `peer`. */
  listen(stream: Duplex, peer: string): void {
    const hear = (): void => {
      this.#silentChecks.set(peer, 0);
    };
    const forget = (): void => void this.#streams.delete(stream);
    hear();
    this.#streams.set(stream, peer);
    stream.on('data', hear).once('end', forget).once('close', forget);
  }

  /** Whether the peer has an open Raft connection to this node. */
  isConnected(peer: string): boolean {
    return [...this.#streams.values()].includes(peer);
  }

  /** Whether a peer that was heard before has been silent for about half an election timeout. */
  misses(peer: string): boolean {
    return (this.#silentChecks.get(peer) ?? 0) >= MISSED_AFTER;
  }

  /** Whether the peer has sent something within an election timeout. */
  isInContact(peer: string): boolean {
    return (this.#silentChecks.get(peer) ?? Infinity) < ELECTION_TIMEOUT;
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #check(): void {
    let isNews = false;
    for (const [peer, checks] of this.#silentChecks) {
      const now = checks + 1;
      this.#silentChecks.set(peer, now);
      isNews ||= now <= ELECTION_TIMEOUT && now % NOTICED_AFTER === 0;
    }
    // A paused stream has data that our own engine has not taken yet.
    for (const [stream, peer] of this.#streams) {
      if (stream.isPaused()) this.#silentChecks.set(peer, 0);
    }
    if (isNews) this.#onSilence();
  }
}
