/**
 * Keeps a leader and its followers in contact while libdqlite handles a very large transaction.
 *
 * libdqlite encodes, checks and applies a log entry on the thread that also sends heartbeats, and sends it on the same
 * connection. If that takes longer than an election timeout, the leader is replaced and the transaction is lost.
 * Restoring a 400 MB backup is enough to cause this.
 *
 * The pinned engine runs statements on other threads, so this never keeps a leader that runs an endless statement.
 */
import { anySignal } from '../../any-signal.js';
import { timeLimit } from '../../time-limit.js';
import { clearInterval, performance, setInterval } from '../../timers.js';
import { MIN_CHECK_INTERVAL_MS, type PeerFailureDetector } from './peer-failure-detector.js';
import type { PeerLink } from './peer-link.js';
import { readView, type LocalNode } from './local-node.js';

/** In units of the network latency: libdqlite sends a heartbeat every 1.5, and the election timeout is 15. */
const SILENCE_LATENCIES = 4;
const ELECTION_LATENCIES = 15;
/** How long heartbeats are sent for a busy node. A node that spins blocks the cluster for this long. */
const LONGEST_BUSY_MS = 60_000;
/** A node that uses a smaller share of one CPU is blocked rather than busy. */
const LEAST_CPU_SHARE = 0.02;

/** The inputs that decide whether a peer gets a synthetic message now. */
export interface ContactFacts {
  readonly latencyMs: number;
  /** Milliseconds since libdqlite last began to send a message to the peer. */
  readonly silentMs: number;
  /** Milliseconds since the last bytes of an unfinished message went to the peer; `undefined` between messages. */
  readonly transferIdleMs: number | undefined;
  /** Whether the node uses the CPU and does not respond. */
  readonly isBusy: boolean;
  /** Whether anything has arrived from the peer within an election timeout. */
  readonly isPeerInContact: boolean;
}

/** A leader must be replaced if its followers cannot reach it, or if it makes no progress. */
export function needsSyntheticHeartbeat(facts: ContactFacts): boolean {
  const { latencyMs, silentMs, transferIdleMs = Infinity } = facts;
  if (silentMs < SILENCE_LATENCIES * latencyMs || !facts.isPeerInContact) return false;
  const isTransferring = transferIdleMs < ELECTION_LATENCIES * latencyMs;
  return isTransferring || (facts.isBusy && silentMs < LONGEST_BUSY_MS);
}

export class BusyNodeMonitor {
  readonly #node: LocalNode;
  readonly #links: () => Iterable<PeerLink>;
  readonly #detector: Pick<PeerFailureDetector, 'isInContact'>;
  readonly #latencyMs: number;
  readonly #closing = new AbortController();
  readonly #timer: NodeJS.Timeout;
  /** When the outstanding probe was sent to the node, from `performance.now()`. */
  #probedAt: number | undefined;
  #cpu = { at: 0, microseconds: 0 };

  constructor(
    node: LocalNode,
    links: () => Iterable<PeerLink>,
    detector: Pick<PeerFailureDetector, 'isInContact'>,
    latencyMs: number,
  ) {
    this.#node = node;
    this.#links = links;
    this.#detector = detector;
    this.#latencyMs = latencyMs;
    this.#timer = setInterval(() => this.#check(), Math.max(latencyMs, MIN_CHECK_INTERVAL_MS));
    this.#timer.unref();
  }

  close(): void {
    clearInterval(this.#timer);
    this.#closing.abort();
  }

  #check(): void {
    const latencyMs = this.#latencyMs;
    const isBusy =
      this.#usesCpu() && performance.now() - (this.#probedAt ?? Infinity) > latencyMs / 2;
    for (const link of this.#links()) {
      const { silentMs = 0, transferIdleMs } = link;
      if (silentMs < SILENCE_LATENCIES * latencyMs) {
        link.endHeartbeats();
        continue;
      }
      if (this.#probedAt === undefined) void this.#probe();
      const isPeerInContact = this.#detector.isInContact(link.address);
      if (
        needsSyntheticHeartbeat({ latencyMs, silentMs, transferIdleMs, isBusy, isPeerInContact })
      ) {
        link.sendHeartbeat();
      }
    }
  }

  async #probe(): Promise<void> {
    this.#probedAt = performance.now();
    const signal = anySignal(this.#closing.signal, timeLimit(LONGEST_BUSY_MS));
    try {
      const { leader } = await readView(await this.#node.connectToNode(signal), signal);
      // A follower responds to the next heartbeat itself, and a former leader must send none.
      if (leader.address === this.#node.address) return;
      for (const link of this.#links()) link.forgetHeartbeats();
    } catch {
      // The next check probes again.
    } finally {
      this.#probedAt = undefined;
    }
  }

  /** Whether this process has used the CPU since the previous call. */
  #usesCpu(): boolean {
    const { user, system } = process.cpuUsage();
    const now = { at: performance.now(), microseconds: user + system };
    const share = (now.microseconds - this.#cpu.microseconds) / 1000 / (now.at - this.#cpu.at);
    this.#cpu = now;
    return share > LEAST_CPU_SHARE;
  }
}
