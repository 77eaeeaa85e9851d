/**
 * Decides which servers a member polls while it knows no leader. It does no I/O and reads no clock.
 *
 * All members search at once, and each new connection costs a TLS handshake just when the voters need their CPU time for
 * the election. The schedule therefore limits new connections to a rate that does not grow with the cluster.
 */
import { scaledMs } from '../../cluster-size.js';
import type { NodeInfo } from '../../values.js';

export type Candidate = Pick<NodeInfo, 'address' | 'role'>;

/** Non-voters learn of a leader after the voters. They are polled only because the known roles may be outdated. */
const NON_VOTERS_PER_TURN = 3;
/** The pause between two turns of non-voters is this fraction of the time without a leader, within the limits. */
const TURN_FRACTION = 1 / 2;
const TURN_PAUSE_MS_PER_MEMBER = { min: 100, max: 200 };

export function votersOf(members: readonly Candidate[]): string[] {
  return members.filter(({ role }) => role === 'voter').map(({ address }) => address);
}

/** The timing of a search, in milliseconds. It grows with the cluster, because all members connect to the same voters. */
export interface PollTiming {
  /** The pause between two attempts to connect to an unreachable server. */
  readonly redialMs: number;
  /** How long to wait for a server before polling the next one too. */
  readonly staggerMs: number;
  /** A member that gave up earlier on a busy leader would only make it begin the handshake again. */
  readonly attemptTimeoutMs: number;
  /** How long a connection is reused. Only a new one verifies the server's certificate, which may have been rotated. */
  readonly maxAgeMs: number;
}

export function timingFor({ length: members }: readonly Candidate[]): PollTiming {
  return {
    redialMs: scaledMs(0, 40, members),
    staggerMs: scaledMs(250, 20, members),
    attemptTimeoutMs: scaledMs(2_000, 200, members),
    maxAgeMs: scaledMs(60_000, 10_000, members),
  };
}

/** The state of one period without a leader. Times are in milliseconds, on a monotonic clock. */
export class PollSchedule {
  /** When the period began. */
  readonly since: number;
  /** The servers that were dialed and have not responded, because the dial has failed or is in progress. */
  readonly #unreachable = new Set<string>();
  #redialedAt: number;
  #turnAt: number | undefined;
  readonly #polledNonVoters = new Set<string>();

  constructor(since: number) {
    this.since = since;
    this.#redialedAt = since;
  }

  /** @returns whether the round is complete, which means that it skips no server for being unreachable */
  beginRound(candidates: readonly Candidate[], now: number): boolean {
    const { redialMs } = timingFor(candidates);
    if (this.#unreachable.size > 0 && now - this.#redialedAt < redialMs) return false;
    this.#unreachable.clear();
    this.#redialedAt = now;
    return true;
  }

  /** Excludes the server until it responds, or until the next complete round. */
  recordDial(address: string): void {
    this.#unreachable.add(address);
  }

  recordResponse(address: string): void {
    this.#unreachable.delete(address);
  }

  mayPoll(address: string): boolean {
    return !this.#unreachable.has(address);
  }

  /**
   * The non-voters whose turn it is, if any. They take turns in the order of `candidates`.
   *
   * @param hasResponse whether a voter has responded in this round. If none has, the first turn begins at once.
   */
  takeNonVoters(candidates: readonly Candidate[], now: number, hasResponse: boolean): string[] {
    const { min, max } = TURN_PAUSE_MS_PER_MEMBER;
    const longPauseMs = Math.min((now - this.since) * TURN_FRACTION, max * candidates.length);
    const previous = this.#turnAt ?? (hasResponse ? this.since : -Infinity);
    if (now - previous < scaledMs(longPauseMs, min, candidates.length)) return [];
    this.#turnAt = now;
    const polled = this.#polledNonVoters;
    const others = candidates.filter(({ role }) => role !== 'voter').map(({ address }) => address);
    if (others.every((address) => polled.has(address))) polled.clear();
    const turn = others.filter((address) => !polled.has(address)).slice(0, NON_VOTERS_PER_TURN);
    for (const address of turn) polled.add(address);
    return turn;
  }
}
