/** The writes of several users, sent at once within one transaction and answered in order. */
import { performance } from 'node:perf_hooks';
import { DqliteError, isDqliteError } from '../../errors/index.js';
import type { SqlValue } from '../../values.js';
import { encodeRequest, MalformedMessage, type Response } from '../../wire/index.js';
import type { Deadline } from '../deadline.js';
import type { Statement } from '../sql/statement.js';
import type { Channel } from './channel.js';
import { checkPart } from './exchanges.js';
import type { SequenceResult, StepResult } from './sequence.js';
import { failureError, type Effect, type ServerFailure } from './server-failure.js';
import type { ExecResult } from './statement-runner.js';

/** A statement with the request that runs it. */
export interface PreparedWrite {
  readonly statement: Statement;
  readonly frame: Buffer;
  /** The requests of the queries that run directly after it. */
  readonly reads: readonly Buffer[];
}

/** The result of a write. It has `following` only if reads were sent with it. */
export type WriteResult = ExecResult & Partial<SequenceResult>;

/** What became of one write. Holds for good with COMMIT, and not before. */
export interface WriteOutcome {
  /** What it did, or why it did nothing. */
  readonly result: WriteResult | DqliteError;
  /** Milliseconds for which those behind it had to wait. */
  readonly ms: number;
}

/** The response to a BEGIN or a write, with the results of the reads that follow it. */
interface Reply {
  readonly response: Extract<Response, { type: 'result' | 'failure' }>;
  readonly reads: (StepResult | ServerFailure)[];
  ms: number;
}

type Request = Pick<PreparedWrite, 'frame' | 'reads'>;

/** Within a transaction it fails and changes nothing. */
const BEGIN: Request = {
  frame: encodeRequest({ type: 'exec-sql', sql: 'BEGIN', parameters: [], schema: 0 }),
  reads: [],
};
/** SQLite's code for that, among others. Whatever keeps a server from looking has a code of its own. */
const SQLITE_ERROR = 1;
const TRANSACTION_STATE_UNKNOWN =
  'its transaction may have ended before it, and the node did not say';

/**
 * Sends `writes` on a connection with an open transaction. Between them goes a BEGIN: an error can end a transaction
 * (`ON CONFLICT ROLLBACK`, a trigger, a full disk), and what comes behind it would commit by itself.
 *
 * @throws DqliteError when the transaction has to be rolled back: it was ended, or an answer says nothing about the write.
 * With `OUTCOME_UNKNOWN`, one of them may have committed by itself all the same.
 */
export async function sendBatch(
  channel: Channel,
  writes: readonly Request[],
  deadline: Deadline,
): Promise<readonly WriteOutcome[]> {
  const requests = writes.flatMap((write, at) => (at === 0 ? [write] : [BEGIN, write]));
  return toOutcomes(await requestAll(channel, requests, deadline), channel);
}

function requestAll(
  channel: Channel,
  requests: readonly Request[],
  deadline: Deadline,
): Promise<readonly Reply[]> {
  const replies = new ReplyCollector(requests);
  return new Promise((resolve, reject) => {
    channel.submit({
      frame: Buffer.concat(requests.flatMap(({ frame, reads }) => [frame, ...reads])),
      effect: 'transaction',
      deadline,
      receive: (response) => replies.receive(response),
      finished: () => resolve(replies.all),
      fail: reject,
    });
  });
}

/** Assigns responses to pipelined requests. */
class ReplyCollector {
  readonly all: Reply[] = [];
  readonly #requests: readonly Request[];
  /** Results that the last answer still lacks. */
  #missingReads = 0;
  /** The rows so far of a result that arrives in several parts. */
  #rows: SqlValue[][] = [];
  #lastAt = performance.now();

  constructor(requests: readonly Request[]) {
    this.#requests = requests;
  }

  /** @returns whether it was the last response */
  receive(response: Response): boolean {
    const now = performance.now();
    const ms = now - this.#lastAt;
    this.#lastAt = now;
    const last = this.all.at(-1);
    if (last !== undefined && this.#missingReads > 0) {
      last.ms += ms;
      this.#receiveRead(response, last);
    } else if (response.type === 'result' || response.type === 'failure') {
      this.#missingReads = this.#requests[this.all.length]?.reads.length ?? 0;
      this.all.push({ response, reads: [], ms });
    } else {
      throw new MalformedMessage(`a '${response.type}' response came instead of 'result'`);
    }
    return this.#missingReads === 0 && this.all.length === this.#requests.length;
  }

  #receiveRead(response: Response, { reads }: Reply): void {
    if (response.type === 'rows') {
      checkPart(response);
      for (const row of response.rows) this.#rows.push(row);
      if (!response.done) return;
      reads.push({ columns: response.columns, rows: this.#rows, lastInsertId: 0, rowsAffected: 0 });
    } else if (response.type === 'failure') {
      reads.push(response);
    } else {
      throw new MalformedMessage(`a '${response.type}' response came instead of 'rows'`);
    }
    this.#rows = [];
    this.#missingReads -= 1;
  }
}

/** @param answers to the writes, with a BEGIN between each two */
function toOutcomes(replies: readonly Reply[], channel: Channel): readonly WriteOutcome[] {
  const { address } = channel;
  const outcomes: WriteOutcome[] = [];
  let failure: DqliteError | undefined;
  /** Whether the last BEGIN has told of an open transaction. Without one, a write commits by itself. */
  let isOpen = true;
  for (const [at, { response, reads, ms }] of replies.entries()) {
    const isBegin = at % 2 === 1;
    if (isBegin) {
      isOpen = response.type === 'result' || response.code === SQLITE_ERROR;
      if (response.type === 'result') failure ??= new DqliteError('TRANSACTION_ENDED', { address });
      else if (!isOpen) failure ??= errorOf(response, channel, 'transaction');
    } else if (response.type === 'result') {
      if (!isOpen)
        throw new DqliteError('OUTCOME_UNKNOWN', { address, reason: TRANSACTION_STATE_UNKNOWN });
      const { lastInsertId, rowsAffected } = response;
      const following: StepResult[] = [];
      for (const read of reads) {
        // The write must not commit without its reads, and only a rollback of the whole group can undo it.
        if ('code' in read) failure ??= errorOf(read, channel, 'transaction');
        else following.push(read);
      }
      const result = { lastInsertId, rowsAffected };
      outcomes.push({ result: reads.length === 0 ? result : { ...result, following }, ms });
    } else {
      const error = errorOf(response, channel, isOpen ? 'transaction' : 'durable');
      if (isDqliteError(error, 'OUTCOME_UNKNOWN')) throw error;
      if (isDqliteError(error, 'CONSTRAINT', 'SQL')) outcomes.push({ result: error, ms });
      else failure ??= error;
    }
  }
  if (failure !== undefined) throw failure;
  return outcomes;
}

function errorOf(failure: ServerFailure, channel: Channel, effect: Effect): DqliteError {
  const { error, broken } = failureError(failure, channel.address, effect);
  if (broken) channel.destroy(new Error(`the node answered '${failure.message}'`));
  return error;
}
