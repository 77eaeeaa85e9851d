/** Group commit: whoever may write takes along the writes that wait behind it, in one transaction and one round of Raft. */
import { DqliteError, isDqliteError } from '../../errors/index.js';
import { clearTimeout, setImmediate, setTimeout } from '../../timers.js';
import type { SqlParameter } from '../../values.js';
import type { Receiver } from '../connection/exchanges.js';
import type { Step } from '../connection/sequence.js';
import { outcomeUnknown } from '../connection/server-failure.js';
import type { SqlSession } from '../connection/sql-session.js';
import type { Landing, PreparedWrite, WriteResult } from '../connection/write-batch.js';
import { Deadline } from '../deadline.js';
import type { FifoLock, Waiter } from '../fifo-lock.js';
import { finalError, isRetryable } from '../leader/retry.js';
import type { StatementOptions } from '../leader/statement-options.js';
import type { Statement } from '../sql/statement.js';
import { CommitNumbers } from './commit-markers.js';
import { SlowStatements } from './slow-statements.js';

/** More share a round of Raft, and wait for each other: the answers come together. */
const MAX_WRITES = 64;
/** Bytes of their requests, for the same reason, and since a log keeps its latest entries in memory. */
const MAX_BYTES = 256 * 1024;
/** Of those that wait; the others cannot be shared, or not yet, and looking at them takes time. */
const MAX_LOOKED_AT = 4 * MAX_WRITES;

/** Those who were just answered together get so long to write again, milliseconds; a round of Raft takes longer. */
const RETURN_MS = 1;

/** Subject of the message when a wait is over. */
const WHAT = 'A request to the database';

/** A statement that stands alone. */
export interface Write {
  readonly statement: Statement;
  readonly parameters: readonly SqlParameter[];
  /** Queries that run directly after it, in the same transaction. */
  readonly reads?: readonly Step[];
  readonly deadline: Deadline;
  readonly options: StatementOptions | undefined;
}

export interface GroupCommitHost {
  /** The database's queue of writers. */
  readonly writers: FifoLock;
  /** Sends `write` by `send` on a connection, again where that is safe, and calls `over` before it tells `user`. */
  run(
    write: Write,
    send: (session: SqlSession, receiver: Receiver<WriteResult>) => void,
    user: Receiver<WriteResult>,
    over: () => void,
  ): void;
  /** Calls `work`, which may be repeated, with a connection to the leader until it succeeds; for the holder of the ticket. */
  onLeader<T>(deadline: Deadline, work: (session: SqlSession) => Promise<T>): Promise<T>;
  /** Counts somebody who was told that nobody knows. */
  countUnknown(): void;
}

/** Somebody who waits for a write. */
interface Traveller {
  readonly write: Write;
  readonly user: Receiver<WriteResult>;
  /** In the queue of writers, which ends the wait at the deadline. Kept until the write has landed for good. */
  place: Waiter | undefined;
  /** Since its write was sent, and while somebody waits for it. */
  flight: Flight | undefined;
  /** Whether it must share nothing any more. */
  goesAlone: boolean;
  /** Why it cannot be run again: the queue is closed. */
  refusal: DqliteError | undefined;
  /** The error of an earlier attempt whose outcome is unknown. */
  unknown: unknown;
}

/** Writes on their way, in one transaction. */
class Flight {
  readonly address: string;
  readonly writes: PreparedWrite[] = [];
  readonly travellers: Traveller[] = [];
  readonly #over = new AbortController();
  /** Of all together: when the last one has left. */
  readonly deadline = new Deadline({ signal: this.#over.signal, deadlineMs: Infinity });
  #bytes = 0;

  constructor(address: string) {
    this.address = address;
  }

  /** @returns whether there was room for it */
  take(one: Traveller, write: PreparedWrite): boolean {
    this.#bytes += write.frame.length;
    if (this.writes.length > 0 && this.#bytes > MAX_BYTES) return false;
    this.writes.push(write);
    this.travellers.push(one);
    one.flight = this;
    return true;
  }

  /** The time of one of them is over; the others go on. @returns what to tell: nobody knows */
  leave(one: Traveller): DqliteError {
    one.flight = undefined;
    if (this.travellers.every(({ flight }) => flight !== this)) this.#over.abort();
    return outcomeUnknown(one.write.deadline.error(WHAT), this.address);
  }
}

/** How a flight ended. */
type End =
  | { readonly landings: readonly Landing[] }
  /**
   * None of the writes had an effect (`repeat`, or `alone` where one of them is to blame), or nobody knows whether they
   * had (`unknown`).
   */
  | { readonly error: unknown; readonly next: 'repeat' | 'alone' | 'unknown' };

export class GroupCommit {
  readonly #host: GroupCommitHost;
  readonly #numbers = new CommitNumbers();
  readonly #slow = new SlowStatements();
  /** In the order of the queue of writers, in which each has its place. */
  readonly #waiting = new Set<Traveller>();
  /** Lets the next flight go, while it waits for those of the last one. */
  #returning: { readonly expected: number; readonly go: () => void } | undefined;

  constructor(host: GroupCommitHost) {
    this.#host = host;
  }

  /** Whether a statement can share a transaction with others without either of them noticing. */
  static takes({ kind, preparable, useQuery }: Statement): boolean {
    return kind === 'write' && preparable && !useQuery;
  }

  /** Runs `write` as soon as it may write, or together with somebody who may. */
  exec(write: Write): Promise<WriteResult> {
    return new Promise((done, failed) => {
      const one: Traveller = {
        write,
        user: { done, failed: (error) => failed(finalError(error, one.unknown)) },
        place: undefined,
        flight: undefined,
        goesAlone: false,
        refusal: undefined,
        unknown: undefined,
      };
      one.place = this.#host.writers.request(
        write.deadline,
        () => this.#lead(one),
        (error) => this.#refused(one, error),
      );
      if (one.place === undefined) return;
      this.#waiting.add(one);
      if (this.#waiting.size === this.#returning?.expected) this.#returning.go();
    });
  }

  /** It is the turn of `one`. */
  #lead(one: Traveller): void {
    this.#waiting.delete(one);
    let flight: Flight | undefined;
    const send = (session: SqlSession, receiver: Receiver<WriteResult>): void => {
      const own = this.#withCompany(one, session);
      if (own === undefined) return this.#sendAlone(one.write, session, receiver);
      if (!this.#numbers.isRegistered) {
        const registered = this.#register(one, session);
        return void registered.then(() => send(session, receiver)).catch(receiver.failed);
      }
      flight = new Flight(session.address);
      return void this.#fly(flight, one, own, session, receiver);
    };
    this.#host.run(one.write, send, one.user, () => {
      const together = flight?.travellers.length ?? 0;
      // Those who were answered may write again within this turn of the event loop, and then all travel together.
      if (together > 0 || this.#waiting.size > 0) setImmediate(() => this.#awaitReturn(together));
      else this.#host.writers.release();
    });
  }

  /**
   * Registers the client before its first group. If the database rejects that, `one` commits by itself.
   *
   * @throws DqliteError that says that the write of `one` was not executed
   */
  async #register(one: Traveller, session: SqlSession): Promise<void> {
    const { deadline } = one.write;
    try {
      await this.#numbers.register(session, deadline);
    } catch (error) {
      if (isDqliteError(error, 'SQL', 'CONSTRAINT')) {
        one.goesAlone = true;
        return;
      }
      if (!isDqliteError(error) || error.outcome !== 'unknown') throw error;
      deadline.check(WHAT);
      throw new DqliteError('LEADERSHIP_LOST', { address: session.address }, { cause: error });
    }
  }

  /**
   * Hands the right to write on when as many wait as were just answered, or soon after. Else the first one to come back
   * would travel alone, and the others wait for its round of Raft.
   */
  #awaitReturn(expected: number): void {
    const { writers } = this.#host;
    // Transactions may wait there as well.
    if (this.#waiting.size >= expected || writers.waiting > this.#waiting.size) {
      writers.release();
      return;
    }
    const go = (): void => {
      clearTimeout(timer);
      this.#returning = undefined;
      writers.release();
    };
    const timer = setTimeout(go, RETURN_MS);
    this.#returning = { expected, go };
  }

  /** What `one` sends, if it can share a transaction and somebody waits who can as well. */
  #withCompany(one: Traveller, session: SqlSession): PreparedWrite | undefined {
    if (this.#waiting.size === 0 || this.#goesAlone(one) || !session.isFree) return undefined;
    const own = session.shareable(one.write.statement, one.write.parameters, one.write.reads);
    return own === undefined || this.#shareable(session).next().done === true ? undefined : own;
  }

  /** Those who wait and can share a transaction. Who cannot be sent at all is told so. */
  *#shareable(session: SqlSession): Generator<readonly [Traveller, PreparedWrite]> {
    let lookedAt = 0;
    for (const one of this.#waiting) {
      lookedAt += 1;
      if (lookedAt > MAX_LOOKED_AT) return;
      if (this.#goesAlone(one)) continue;
      const { statement, parameters, reads } = one.write;
      let write: PreparedWrite | undefined;
      try {
        write = session.shareable(statement, parameters, reads);
      } catch (error) {
        this.#leaveQueue(one);
        one.user.failed(error);
      }
      if (write !== undefined) yield [one, write];
    }
  }

  #goesAlone({ goesAlone, write }: Traveller): boolean {
    return goesAlone || this.#slow.has(write.statement);
  }

  #sendAlone(write: Write, session: SqlSession, receiver: Receiver<WriteResult>): void {
    const { statement, parameters, reads, deadline } = write;
    const timed = this.#slow.has(statement) ? this.#slow.timing(statement, receiver) : receiver;
    if (reads !== undefined) {
      session
        .sequence([{ statement, parameters }, ...reads], deadline)
        .then(timed.done, timed.failed);
    } else if (!session.tryExec(statement, parameters, deadline, timed)) {
      session.exec(statement, parameters, deadline).then(timed.done, timed.failed);
    }
  }

  /** @param receiver is told what became of `leader`, after the others */
  async #fly(
    flight: Flight,
    leader: Traveller,
    own: PreparedWrite,
    session: SqlSession,
    receiver: Receiver<WriteResult>,
  ): Promise<void> {
    const limit = leader.write.deadline.toSignal();
    // The queue of writers sees to the deadlines of the others.
    const leave = (): void => void (leader.flight && this.#leave(leader, leader.flight));
    limit.signal.addEventListener('abort', leave, { once: true });
    const board = (): void => {
      flight.take(leader, own);
      for (const [one, write] of this.#shareable(session)) {
        if (flight.writes.length === MAX_WRITES || !flight.take(one, write)) return;
      }
    };
    const end = await this.#endOf(flight, board, session, leader.write.deadline);
    limit.dispose();
    for (const [at, one] of flight.travellers.entries()) {
      if (one !== leader) this.#land(one, end, at);
    }
    const hasBoarded = flight.travellers.length > 0;
    const hasLeft = hasBoarded && leader.flight === undefined;
    leader.flight = undefined;
    if (hasLeft) return receiver.failed(leader.write.deadline.error(WHAT));
    if ('landings' in end) return tell(receiver, end.landings[0]);
    if (end.next !== 'alone' || !hasBoarded) return receiver.failed(end.error);
    leader.goesAlone = true;
    return this.#sendAlone(leader.write, session, receiver);
  }

  /** @param board called when the writes are about to leave; until then, those who wait may give up as ever */
  async #endOf(
    { address, writes, deadline }: Flight,
    board: () => void,
    session: SqlSession,
    deadlineOfBegin: Deadline,
  ): Promise<End> {
    const { number, writes: first } = this.#numbers.next();
    try {
      const { landings, doubt } = await session.runTogether(deadlineOfBegin, () => {
        board();
        return { first, writes, deadline };
      });
      for (const [at, { statement }] of writes.entries()) {
        this.#slow.took(statement, landings[at]?.ms ?? 0);
      }
      if (doubt === undefined) return { landings };
      const isCommitted = await this.#host
        .onLeader(deadline, (other) => this.#numbers.isCommitted(number, other, deadline))
        .catch(() => undefined);
      if (isCommitted === undefined) return { error: doubt, next: 'unknown' };
      if (isCommitted) return { landings };
      const error = new DqliteError('LEADERSHIP_LOST', { address }, { cause: doubt });
      return { error, next: 'repeat' };
    } catch (error) {
      if (isDqliteError(error, 'OUTCOME_UNKNOWN')) return { error, next: 'unknown' };
      return { error, next: isRetryable(error) ? 'repeat' : 'alone' };
    }
  }

  /** Tells one of the others, or leaves it in its place, from which it travels again. */
  #land(one: Traveller, end: End, at: number): void {
    if (one.flight === undefined) return;
    one.flight = undefined;
    if ('landings' in end) {
      this.#leaveQueue(one);
      return tell(one.user, end.landings[at]);
    }
    const { error, next } = end;
    if (next === 'alone') one.goesAlone = true;
    if (next === 'unknown') one.unknown = error;
    const isUnknown = next === 'unknown' && one.write.options?.idempotent !== true;
    if (!isUnknown && one.refusal === undefined) return;
    this.#leaveQueue(one);
    if (isUnknown) this.#host.countUnknown();
    one.user.failed(isUnknown ? error : one.refusal);
  }

  #leaveQueue(one: Traveller): void {
    this.#waiting.delete(one);
    if (one.place !== undefined) this.#host.writers.withdraw(one.place);
  }

  /** The queue of writers does not let `one` wait any longer. */
  #refused(one: Traveller, error: DqliteError): void {
    this.#waiting.delete(one);
    if (one.flight === undefined) return one.user.failed(error);
    if (isDqliteError(error, 'CLOSED')) {
      // What is on its way when the client closes may come to its end.
      one.refusal = error;
      return;
    }
    this.#leave(one, one.flight);
  }

  #leave(one: Traveller, flight: Flight): void {
    this.#host.countUnknown();
    one.user.failed(flight.leave(one));
  }
}

function tell({ done, failed }: Receiver<WriteResult>, landing: Landing | undefined): void {
  const answer = landing?.answer;
  if (answer === undefined || isDqliteError(answer)) failed(answer);
  else done(answer);
}
