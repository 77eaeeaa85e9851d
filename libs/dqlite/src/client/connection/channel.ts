/**
 * One byte stream to a node. Requests are sent in FIFO order, one at a time. Canceling a sent request destroys the
 * stream.
 */
import { performance } from 'node:perf_hooks';
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { addAbortHandler, removeAbortHandler } from '../../abort-handlers.js';
import { DqliteError, isDqliteError, toError } from '../../errors/index.js';
import {
  encodeHandshake,
  FrameDecoder,
  isStopNotice,
  MalformedMessage,
  type Position,
  type Response,
} from '../../wire/index.js';
import type { Deadline } from '../deadline.js';
import { Watchdog } from '../watchdog.js';
import {
  endedError,
  failureError,
  lostError,
  type Effect,
  type ServerFailure,
} from './server-failure.js';
import { mayReuse } from './reuse.js';

/**
 * A request and its response handler. The channel calls `receive` until it returns true and then calls `finished`, or
 * calls `fail` once.
 */
export interface Exchange {
  readonly frame: Buffer;
  readonly effect: Effect;
  readonly deadline: Deadline;
  /** Handles one response and returns whether it was the last. Throwing a DqliteError closes the connection. */
  receive(response: Response): boolean;
  /** Called when the last response was received and the channel is free for the next request. */
  finished(): void;
  fail(error: DqliteError): void;
}

/** An exchange with the state that the channel keeps about it. */
interface Entry {
  readonly exchange: Exchange;
  readonly onAbort: (() => void) | undefined;
  expiresAt: number;
}

export class Channel {
  readonly address: string;
  readonly decoder = new FrameDecoder();
  /** Called with the position of each response to a write or within a transaction, before the caller sees it. */
  onPosition: ((position: Position | undefined) => void) | undefined;
  /** The term of the first position in which the node was the leader. */
  leaderTerm: number | undefined;
  readonly #stream: Duplex;
  #current: Entry | undefined;
  readonly #queue: Entry[] = [];
  #ended: Error | undefined;
  #paused = false;
  #progress = 0;
  /** The {@link progress} at which the latest request was sent, and the latest one that has committed a Raft entry. */
  #sentAt = 0;
  #committedAt = 0;
  /** The number of responses to skip before that of the outstanding request. */
  #ignoredResponses = 0;
  readonly #watchdog = new Watchdog((now) => this.#expire(now));
  readonly #closeListeners = new Set<(cause: Error) => void>();

  /** Takes ownership of `stream` and sends the handshake. */
  constructor(stream: Duplex, address: string) {
    this.address = address;
    this.#stream = stream;
    if (stream instanceof Socket) stream.setNoDelay(true);
    stream.on('data', (chunk: Buffer) => this.#receive(chunk));
    stream.on('error', (error: Error) => this.destroy(error));
    stream.on('end', () => this.destroy(new Error('the node closed the connection')));
    stream.on('close', () => this.destroy(new Error('the connection was closed')));
    if (!stream.readable) this.destroy(new Error('the connection was closed'));
    else stream.write(encodeHandshake());
  }

  get isReusable(): boolean {
    return this.isIdle && mayReuse(this.#stream);
  }

  /** Why the channel closed; undefined while it is open. */
  get ended(): Error | undefined {
    return this.#ended;
  }

  /** Increases whenever data is sent or received. If it stays the same, the connection is silent. */
  get progress(): number {
    return this.#progress;
  }

  /** Whether a request that was sent after `progress` has committed a Raft entry. */
  hasCommittedSince(progress: number): boolean {
    return this.#committedAt > progress;
  }

  /** Records that the latest request has committed a Raft entry. */
  recordCommit(): void {
    this.#committedAt = this.#sentAt;
  }

  /** Whether the client has paused reading, in which case the server is not the cause of any silence. */
  get isPaused(): boolean {
    return this.#paused;
  }

  /** Whether nothing is outstanding or queued. */
  get isIdle(): boolean {
    return this.#current === undefined;
  }

  /** The request whose response has not arrived completely, if there is one. */
  get outstanding(): Exchange | undefined {
    return this.#current?.exchange;
  }

  /** Queues a request, or sends it at once when nothing is outstanding. */
  submit(exchange: Exchange): void {
    const { deadline } = exchange;
    if (this.#ended !== undefined) {
      exchange.fail(lostError(this.#ended, this.address, exchange.effect, false));
      return;
    }
    if (deadline.isOver) {
      exchange.fail(deadline.error('A request to the database'));
      return;
    }
    const entry: Entry = {
      exchange,
      expiresAt: deadline.at,
      onAbort: deadline.signal === undefined ? undefined : () => this.#cancel(entry),
    };
    if (entry.onAbort !== undefined) addAbortHandler(deadline.signal, entry.onAbort);
    this.#watchdog.watch(entry.expiresAt);
    if (this.#current === undefined) this.#send(entry);
    else {
      this.#queue.push(entry);
      this.resume();
    }
  }

  /** Sends a request that has no effect and one response, which is ignored. The next request need not wait for it. */
  notify(frame: Buffer): void {
    if (this.#ended !== undefined || !this.isIdle) return;
    this.#ignoredResponses++;
    this.#stream.write(frame);
  }

  /** Stops reading, unless another request is queued behind the outstanding one. */
  pause(): void {
    if (this.#queue.length > 0 || this.#ended !== undefined) return;
    this.#paused = true;
    this.#stream.pause();
  }

  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    this.#stream.resume();
  }

  /** Resets the timeout of the outstanding exchange to `ms` from now. Used for results that arrive in many parts. */
  extend(exchange: Exchange, ms: number): void {
    if (this.#current?.exchange !== exchange) return;
    const at = performance.now() + ms;
    this.#current.expiresAt = at;
    this.#watchdog.watch(at);
  }

  /** Closes the channel. Every pending request fails with an error derived from `cause`. Idempotent. */
  destroy(cause: Error): void {
    if (this.#ended !== undefined) return;
    this.#ended = cause;
    this.#watchdog.stop();
    this.#stream.destroy();
    const current = this.#current;
    this.#current = undefined;
    if (current !== undefined) this.#failOutstanding(current, cause);
    for (const entry of this.#queue.splice(0))
      this.#fail(entry, lostError(cause, this.address, entry.exchange.effect, false));
    for (const listener of this.#closeListeners) listener(cause);
    this.#closeListeners.clear();
  }

  onClose(listener: (cause: Error) => void): void {
    if (this.#ended === undefined) this.#closeListeners.add(listener);
    else listener(this.#ended);
  }

  #send(entry: Entry): void {
    this.#current = entry;
    this.#sentAt = ++this.#progress;
    this.#stream.write(entry.exchange.frame);
  }

  #receive(chunk: Buffer): void {
    this.#progress++;
    try {
      const { decoder } = this;
      const { commits } = decoder;
      const responses = decoder.push(chunk);
      if (decoder.commits > commits) this.recordCommit();
      if (decoder.position?.isLeader === true) this.leaderTerm ??= decoder.position.term;
      for (const response of responses) this.#deliver(response);
    } catch (error) {
      this.destroy(this.#toFatalError(error));
    }
  }

  #toFatalError(error: unknown): Error {
    if (!(error instanceof MalformedMessage)) return toError(error);
    const reason = error.message;
    return new DqliteError('PROTOCOL', { address: this.address, reason }, { cause: error });
  }

  #deliver(response: Response): void {
    if (response.type === 'failure' && isStopNotice(response)) return this.#closeAfter(response);
    if (this.#ignoredResponses > 0) {
      this.#ignoredResponses--;
      return;
    }
    const entry = this.#current;
    if (entry === undefined) {
      if (this.#ended !== undefined) return;
      throw new MalformedMessage('received a response without a request');
    }
    if (entry.exchange.effect !== 'none') this.onPosition?.(this.decoder.position);
    if (!entry.exchange.receive(response)) return;
    if (this.#current !== entry) return; // The receiver destroyed the channel.
    this.#current = undefined;
    this.#detach(entry);
    const next = this.#queue.shift();
    if (next !== undefined) this.#send(next);
    entry.exchange.finished();
  }

  /** The outstanding request has not run. If it is a pipeline, the part that has run was in a transaction or only read. */
  #closeAfter(notice: ServerFailure): void {
    const entry = this.#current;
    this.#current = undefined;
    this.destroy(new Error(notice.message));
    if (entry === undefined) return;
    this.#fail(entry, failureError(notice, this.address, entry.exchange.effect).error);
  }

  #detach({ exchange, onAbort }: Entry): void {
    if (onAbort !== undefined) removeAbortHandler(exchange.deadline.signal, onAbort);
  }

  #failOutstanding(entry: Entry, cause: Error): void {
    const { effect } = entry.exchange;
    const isCausedByRequest = isDqliteError(cause) && cause.code !== 'CLOSED';
    if (isCausedByRequest) this.#fail(entry, endedError(cause, this.address, effect));
    else this.#fail(entry, lostError(cause, this.address, effect, true));
  }

  #fail(entry: Entry, error: DqliteError): void {
    this.#detach(entry);
    entry.exchange.fail(error);
  }

  /** Fails a queued request without affecting the others. Canceling a request that was sent closes the connection. */
  #cancel(entry: Entry): void {
    const cause = entry.exchange.deadline.error('A request to the database');
    const at = this.#queue.indexOf(entry);
    if (at !== -1) {
      this.#queue.splice(at, 1);
      this.#fail(entry, cause);
    } else if (this.#current === entry) {
      this.destroy(cause);
    }
  }

  #expire(now: number): number {
    const late = this.#queue.filter(({ expiresAt }) => expiresAt <= now);
    for (const entry of late) this.#cancel(entry);
    if (this.#current !== undefined && this.#current.expiresAt <= now) this.#cancel(this.#current);
    let next = this.#current?.expiresAt ?? Number.POSITIVE_INFINITY;
    for (const entry of this.#queue) next = Math.min(next, entry.expiresAt);
    return next;
  }
}
