/** One round of the leader search. It polls servers until one reports itself as the leader, or all have answered. */
import { addAbortHandler, removeAbortHandler } from '../../abort-handlers.js';
import { anySignal } from '../../any-signal.js';
import { toError } from '../../errors/index.js';
import { timerMs } from '../../time-limit.js';
import { clearTimeout, performance, setTimeout } from '../../timers.js';
import type { DqliteConnection } from '../connection/connection.js';
import { votersOf, type Candidate, type PollSchedule } from './poll-schedule.js';

/** A connection on which a server has reported itself as the leader. */
export interface Confirmation {
  readonly connection: DqliteConnection;
  /** When the request was sent, from `performance.now()`. */
  readonly askedAt: number;
}

/** A server's own confirmation, or the address of the leader that it follows, if any. */
export type PollResult = Confirmation | string | undefined;

export interface RoundOptions {
  /** The most likely leader first. */
  readonly candidates: readonly Candidate[];
  readonly schedule: PollSchedule;
  /** How many milliseconds to wait for a server before polling the next one concurrently. */
  readonly staggerMs: number;
  readonly poll: (address: string, signal: AbortSignal) => Promise<PollResult>;
  /** Called for each attempt that finds no leader. */
  readonly onFailure: (error: Error) => void;
  readonly signal: AbortSignal;
}

export class PollRound {
  readonly #options: RoundOptions;
  /** The reported leaders that this round has polled. */
  readonly #followed = new Set<string>();
  /** The servers that have responded, which can be polled again. */
  readonly #responders: string[] = [];
  /** Whether any server has responded, with or without a leader. */
  #hasResponse = false;
  /** Whether any server has named a leader. The non-voters could then add nothing. */
  #hasReport = false;

  constructor(options: RoundOptions) {
    this.#options = options;
  }

  /** The first leader wins, and the other attempts are canceled. Resolves with `undefined` if there is none. */
  run(): Promise<Confirmation | undefined> {
    const { candidates, schedule, onFailure, signal } = this.#options;
    const staggerMs = timerMs(this.#options.staggerMs);
    const waiting = votersOf(candidates);
    const over = new AbortController();

    return new Promise((resolve) => {
      let running = 0;
      let stagger: NodeJS.Timeout | undefined;

      const finish = (confirmation?: Confirmation): void => {
        removeAbortHandler(signal, cancel);
        clearTimeout(stagger);
        over.abort();
        resolve(confirmation);
      };
      const cancel = (): void => finish();
      const startNext = (): void => {
        clearTimeout(stagger);
        if (waiting.length === 0 && running === 0 && !this.#hasReport) {
          waiting.push(...schedule.takeNonVoters(candidates, performance.now(), this.#hasResponse));
        }
        const next = waiting.shift();
        if (next === undefined) {
          if (running === 0) finish();
          else stagger = setTimeout(startAgain, staggerMs);
          return;
        }
        if (!schedule.mayPoll(next)) return startNext();
        running++;
        stagger = setTimeout(startNext, staggerMs);
        // Each attempt has its own signal, because Node warns about a signal with more than ten listeners.
        this.#attempt(next, anySignal(over.signal)).then(
          (found) => (over.signal.aborted ? found.connection.close() : finish(found)),
          (error: unknown) => {
            if (over.signal.aborted) return;
            running--;
            onFailure(toError(error));
            startNext();
          },
        );
      };
      /** A silent server is delaying the round, and the others may have elected a leader in the meantime. */
      const startAgain = (): void => {
        waiting.unshift(...this.#responders.splice(0));
        startNext();
      };
      addAbortHandler(signal, cancel);
      startNext();
    });
  }

  /** Polls one server, and follows at most one redirect. */
  async #attempt(address: string, signal: AbortSignal): Promise<Confirmation> {
    const { poll, schedule } = this.#options;
    const first = await poll(address, signal);
    if (typeof first === 'object') return first;
    this.#hasResponse = true;
    this.#responders.push(address);
    if (first === undefined) throw new Error(`${address} knows no leader`);
    this.#hasReport = true;
    if (this.#followed.has(first) || !schedule.mayPoll(first))
      throw new Error(`${address} reports ${first} as leader, which was already tried`);
    this.#followed.add(first);
    const second = await poll(first, signal);
    if (typeof second === 'object') return second;
    throw new Error(
      `${address} reports ${first} as leader, which reports ${second ?? 'no leader'}`,
    );
  }
}
