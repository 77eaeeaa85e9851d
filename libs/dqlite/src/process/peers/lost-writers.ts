/**
 * Releases the write lock if its holder's host has lost power or its network.
 *
 * Only the host's kernel tells such a client from a busy one, because it acknowledges TCP probes even for a stopped
 * process. A packet on any connection of the host proves that it is alive, so bad luck on one connection of a lossy link
 * aborts no transaction.
 */
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { descriptorOf } from '../../compat/node/sockets.js';
import { readTcpInfo, type TcpInfo } from '../../native/tcp-info.js';
import { PROBE_AFTER_MS, probeTcp, tuneTcp } from '../../native/tcp-options.js';
import { clearInterval, setInterval } from '../../timers.js';
import type { ClientState } from './silent-writers.js';

const CHECK_INTERVAL_MS = 250;
/** How long the holder's host may be silent, unless {@link MIN_ROUND_TRIPS} take longer. */
const SILENCE_MS = 4_000;
const MIN_ROUND_TRIPS = 8;
/** Silence alone proves nothing: this process may have been paused, and the kernel rarely probes a full window. */
const MIN_UNANSWERED = 3;

export interface WatchedConnection extends ClientState {
  /** The same for all connections with one certificate. */
  readonly owner: unknown;
  /** The peer's stream and the node's stream. */
  readonly ends: readonly [Duplex, Duplex];
}

/** @param connections all TCP connections from one host */
export function isHostLost(connections: readonly TcpInfo[]): boolean {
  return (
    connections.some(({ probes, retransmits }) => probes + retransmits >= MIN_UNANSWERED) &&
    connections.every(
      (it) => silenceOf(it) >= Math.max(SILENCE_MS, MIN_ROUND_TRIPS * it.roundTripMs),
    )
  );
}

/** Checks periodically, and only while a client holds the write lock, so that a request costs no system call. */
export class LostWriters {
  readonly #connections: Iterable<WatchedConnection>;
  #probed: ReadonlySet<WatchedConnection> = new Set();
  #timer: NodeJS.Timeout | undefined;

  /** @param connections the open connections, which each check reads again */
  constructor(connections: Iterable<WatchedConnection>) {
    this.#connections = connections;
  }

  /** Call this when a client holds the write lock. The checks end by themselves. */
  watch(): void {
    this.#timer ??= setInterval(() => this.#check(), CHECK_INTERVAL_MS).unref();
  }

  #check(): void {
    const all = [...this.#connections];
    const holders = all.filter((it) => it.holdsLock());
    const quietHosts = holders
      .filter((holder) => infoOf([holder]).some((info) => silenceOf(info) >= PROBE_AFTER_MS))
      .map((holder) => all.filter((it) => it.owner === holder.owner && ipOf(it) === ipOf(holder)));
    for (const connection of quietHosts.filter((host) => isHostLost(infoOf(host))).flat()) {
      // Close the host's requests in the write queue too, or each would get the lock and time out in turn.
      if (connection.holdsLock() || !connection.isAnswered())
        for (const end of connection.ends) end.destroy();
    }
    this.#probe(new Set(quietHosts.flat()));
    if (holders.length > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  /** Probes a holder at each check. The other connections matter if the holder's has data to send, and so sends no probes. */
  #probe(connections: ReadonlySet<WatchedConnection>): void {
    const due = [...connections].filter((it) => it.holdsLock() || !this.#probed.has(it));
    const ended = [...this.#probed].filter((it) => !connections.has(it));
    for (const fd of descriptorsOf(due)) probeTcp(fd);
    for (const fd of descriptorsOf(ended)) tuneTcp(fd);
    this.#probed = connections;
  }
}

function silenceOf({ sinceDataMs, sinceAcknowledgmentMs }: TcpInfo): number {
  return Math.min(sinceDataMs, sinceAcknowledgmentMs);
}

function ipOf({ ends: [peer] }: WatchedConnection): string | undefined {
  return peer instanceof Socket ? peer.remoteAddress : undefined;
}

function infoOf(connections: readonly WatchedConnection[]): TcpInfo[] {
  return descriptorsOf(connections).flatMap((fd) => readTcpInfo(fd) ?? []);
}

function descriptorsOf(connections: readonly WatchedConnection[]): number[] {
  return connections.flatMap(({ ends: [peer] }) =>
    peer instanceof Socket && !peer.destroyed ? (descriptorOf(peer) ?? []) : [],
  );
}
