/** What a daemon needs to know about the writers of a database to detect an overload. */
import type { Backlog } from './priority-lock.js';

/** A call or a transaction that has the database's write lock, or that waits for it on the leader. */
export interface Writer {
  /** See `withLabel()`. */
  readonly label: string | undefined;
  readonly hasPriority: boolean;
  /** When it was called, on the `performance.now()` clock. */
  readonly calledAt: number;
  readonly isWaiting: boolean;
}

export interface WriteLoad {
  /** The writers that wait for their turn in this process. */
  readonly backlog: Backlog;
  /** When a search last found a leader, on the `performance.now()` clock. `-Infinity` while there is none. */
  readonly leaderConfirmedAt: number;
  /** When a search last found another leader, or found one after there had been none. */
  readonly leaderChangedAt: number;
  /** The writers whose turn has come. */
  writers(): Writer[];
}
