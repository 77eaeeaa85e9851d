/** Pipelines the writes of several callers in one transaction, and matches the responses to them. */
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

/** A statement and its encoded request. */
export interface PreparedWrite {
  readonly statement: Statement;
  readonly frame: Buffer;
  /** The encoded requests of the queries that run directly after it. */
  readonly reads: readonly Buffer[];
}

/** The result of a write. It has `following` only if reads were sent with it. */
export type WriteResult = ExecResult & Partial<SequenceResult>;

/** The outcome of one write. It is final only after COMMIT. */
export interface WriteOutcome {
  /** The result, or the error that prevented the write. */
  readonly result: WriteResult | DqliteError;
  /** How long the write delayed those after it, in milliseconds. */
  readonly ms: number;
}

/** The response to a BEGIN or a write, with the results of the reads that follow it. */
interface Reply {
  readonly response: Extract<Response, { type: 'result' | 'failure' }>;
  readonly reads: (StepResult | ServerFailure)[];
  ms: number;
}

type Request = Pick<PreparedWrite, 'frame' | 'reads'>;

/** Inside a transaction, BEGIN fails and changes nothing. */
const BEGIN: Request = {
  frame: encodeRequest({ type: 'exec-sql', sql: 'BEGIN', parameters: [], schema: 0 }),
  reads: [],
};
/** The generic code with which that BEGIN fails. Errors that keep the server from running it have other codes. */
const SQLITE_ERROR = 1;
const TRANSACTION_STATE_UNKNOWN = 'the node did not confirm that its transaction was still open';

/**
 * Sends `writes` on a connection with an open transaction, with a BEGIN between each pair. An error can abort the
 * transaction (`ON CONFLICT ROLLBACK`, a trigger, a full disk), and without that BEGIN the following writes would
 * autocommit.
 *
 * @throws DqliteError if the transaction must be rolled back, because it was aborted or a response is inconclusive.
 * With `OUTCOME_UNKNOWN`, one of the writes may have autocommitted.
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
  /** The number of read results still expected for the last reply. */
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
      throw new MalformedMessage(`expected a 'result' response but received '${response.type}'`);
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
      throw new MalformedMessage(`expected a 'rows' response but received '${response.type}'`);
    }
    this.#rows = [];
    this.#missingReads -= 1;
  }
}

/** @param replies the replies to the writes, alternating with those to the BEGINs between them */
function toOutcomes(replies: readonly Reply[], channel: Channel): readonly WriteOutcome[] {
  const { address } = channel;
  const outcomes: WriteOutcome[] = [];
  let failure: DqliteError | undefined;
  /** Whether the last BEGIN showed that a transaction is open. If not, the next write may have autocommitted. */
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
        // The write must not commit without its reads, and only a rollback of the whole batch can undo it.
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
  if (broken) channel.destroy(new Error(`the node responded with '${failure.message}'`));
  return error;
}
