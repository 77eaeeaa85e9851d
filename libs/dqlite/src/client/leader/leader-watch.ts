/** Notices that another node leads by now while the one that was asked is silent: a machine that stands still closes no socket. */
import { timerMs } from '../../time-limit.js';
import { clearTimeout, setTimeout } from '../../timers.js';
import type { DqliteConnection } from '../connection/connection.js';
import type { LeaderConnector } from './leader-connector.js';

/** Bound of one search for the leader, milliseconds. */
const SEARCH_TIMEOUT_MS = 5_000;
/** Where nobody else leads, the next look comes after twice the pause, but at least so often, milliseconds. */
const MAX_PAUSE_MS = 8_000;
/** Default of {@link LeaderWatchOptions.silenceMs}. */
const SILENCE_MS = 1_000;

export interface LeaderWatchOptions {
  readonly connector: Pick<LeaderConnector, 'connect'>;
  /** The connections whose answers somebody waits for. */
  readonly connections: () => Iterable<DqliteConnection>;
  /** Told which node leads, and which connections to others have been silent all the while. */
  readonly onLeaderChanged: (leader: string, silent: readonly DqliteConnection[]) => void;
  /**
   * Silence, milliseconds, after which the cluster is asked who leads. Default 1000. Lower: more questions during slow
   * statements. Higher: a leader that stands still holds its clients up longer.
   */
  readonly silenceMs?: number | undefined;
}

/**
 * A slow statement and a frozen machine look the same from here, and a deadline alone would make every caller wait for
 * it. The other nodes can tell: they elect a new leader. Only one that says itself that it leads is believed; as long as
 * there is none, whoever waits goes on waiting.
 */
export class LeaderWatch {
  readonly #options: LeaderWatchOptions;
  readonly #silenceMs: number;
  readonly #closing = new AbortController();
  /** What each connection had sent and received at the last look. */
  #lastProgress = new Map<DqliteConnection, number>();
  #pauseMs: number;
  #timer: NodeJS.Timeout | undefined;
  #isRunning = false;

  constructor(options: LeaderWatchOptions) {
    this.#options = options;
    this.#silenceMs = options.silenceMs ?? SILENCE_MS;
    this.#pauseMs = this.#silenceMs;
  }

  /** Watches until nobody waits any more. Costs nothing while it does already. */
  wake(): void {
    if (this.#isRunning || this.#closing.signal.aborted) return;
    this.#isRunning = true;
    this.#pauseMs = this.#silenceMs;
    this.#lastProgress = this.#progress();
    this.#scheduleCheck();
  }

  /** Ends it, and a search that is under way. Idempotent. */
  close(): void {
    this.#closing.abort();
    clearTimeout(this.#timer);
  }

  #scheduleCheck(): void {
    // Whoever waits holds something that keeps the process alive, or nothing needs to.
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
    // A node that stands still does so for everybody, also for who has asked it only now.
    const stalled = new Set(
      stillSilent.filter((connection) => silent.includes(connection)).map(({ address }) => address),
    );
    const lost = stillSilent.filter(({ address }) => stalled.has(address));
    if (leader !== undefined && lost.length > 0) this.#options.onLeaderChanged(leader, lost);
    else this.#pauseMs = Math.min(this.#pauseMs * 2, MAX_PAUSE_MS);
  }

  async #leader(): Promise<string | undefined> {
    const wait = { signal: this.#closing.signal, deadlineMs: SEARCH_TIMEOUT_MS };
    try {
      const connection = await this.#options.connector.connect(wait);
      connection.close();
      return connection.address;
    } catch {
      // Nobody leads at the moment; the next look asks again.
      return undefined;
    }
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
