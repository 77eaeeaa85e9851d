/** Detects that a silent leader has been replaced. A hung machine does not close its sockets. */
import { timerMs } from '../../time-limit.js';
import { backoffDelay, clearTimeout, setTimeout } from '../../timers.js';
import type { DqliteConnection } from '../connection/connection.js';
import { Deadline } from '../deadline.js';
import type { LeaderSearch } from './leader-search.js';

const SEARCH_TIMEOUT_MS = 5_000;
/** While there is no new leader, the pause between checks doubles up to this limit. */
const MAX_PAUSE_MS = 8_000;
/** Default of {@link LeaderWatchOptions.silenceMs}. */
const SILENCE_MS = 1_000;

export interface LeaderWatchOptions {
  readonly search: Pick<LeaderSearch, 'address'>;
  /** The connections that are in use or being opened. */
  readonly connections: () => Iterable<DqliteConnection>;
  /** Called with the current leader, and the connections to other nodes that have stayed silent. */
  readonly onLeaderChanged: (leader: string, silent: readonly DqliteConnection[]) => void;
  /**
   * How many milliseconds of silence trigger a leader search. Default 1000. A lower value causes more searches during
   * slow statements; a higher value lets a hung leader block its clients for longer.
   */
  readonly silenceMs?: number | undefined;
}

/**
 * A client cannot distinguish a slow statement from a hung machine, and with only a timeout every caller would wait
 * until its deadline. The other nodes can: they elect a new leader. The watch trusts only a node that reports itself as
 * leader. Until there is one, callers keep waiting.
 */
export class LeaderWatch {
  readonly #options: LeaderWatchOptions;
  readonly #silenceMs: number;
  readonly #closing = new AbortController();
  /** The progress counter of each connection at the last check. */
  #lastProgress = new Map<DqliteConnection, number>();
  #pauseMs: number;
  #timer: NodeJS.Timeout | undefined;
  #isRunning = false;

  constructor(options: LeaderWatchOptions) {
    this.#options = options;
    this.#silenceMs = options.silenceMs ?? SILENCE_MS;
    this.#pauseMs = this.#silenceMs;
  }

  /** Starts watching until no connection is in use. Does nothing if the watch is running. */
  wake(): void {
    if (this.#isRunning || this.#closing.signal.aborted) return;
    this.#isRunning = true;
    this.#pauseMs = this.#silenceMs;
    this.#lastProgress = this.#progress();
    this.#scheduleCheck();
  }

  /** Stops the watch and cancels a running search. Idempotent. */
  close(): void {
    this.#closing.abort();
    clearTimeout(this.#timer);
  }

  #scheduleCheck(): void {
    // Unreference the timer, because the socket of a waiting caller keeps the process alive.
    this.#timer = setTimeout(() => void this.#check(), timerMs(this.#pauseMs)).unref();
  }

  async #check(): Promise<void> {
    const silent = this.#silentSince(this.#lastProgress);
    this.#lastProgress = this.#progress();
    if (this.#lastProgress.size === 0 || this.#closing.signal.aborted) {
      this.#isRunning = false;
      return;
    }
    if (silent.length === 0) this.#pauseMs = this.#silenceMs;
    else await this.#findNewLeader(silent);
    if (!this.#closing.signal.aborted) this.#scheduleCheck();
  }

  async #findNewLeader(silent: readonly DqliteConnection[]): Promise<void> {
    const before = this.#progress();
    const leader = await this.#leader();
    const stillSilent = this.#silentSince(before).filter(({ address }) => address !== leader);
    // Treat all connections to a hung node as stalled, including those that sent their request only just now.
    const stalled = new Set(
      stillSilent.filter((connection) => silent.includes(connection)).map(({ address }) => address),
    );
    const lost = stillSilent.filter(({ address }) => stalled.has(address));
    if (leader !== undefined && lost.length > 0) this.#options.onLeaderChanged(leader, lost);
    else this.#pauseMs = backoffDelay(this.#pauseMs, MAX_PAUSE_MS);
  }

  #leader(): Promise<string | undefined> {
    const wait = { signal: this.#closing.signal, deadlineMs: SEARCH_TIMEOUT_MS };
    // If there is no leader at the moment, the next check tries again.
    return this.#options.search.address(new Deadline(wait)).catch(() => undefined);
  }

  #progress(): Map<DqliteConnection, number> {
    return new Map(
      [...this.#options.connections()].map((connection) => [connection, connection.progress]),
    );
  }

  #silentSince(before: ReadonlyMap<DqliteConnection, number>): DqliteConnection[] {
    return [...this.#options.connections()].filter(
      (connection) => before.get(connection) === connection.progress && !connection.isPaused,
    );
  }
}
