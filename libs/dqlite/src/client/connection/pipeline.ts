/** Sends the statements of one or more callers at once, and matches the responses to them. */
import { DqliteError, isDqliteError } from '../../errors/index.js';
import { encodeRequest } from '../../wire/index.js';
import type { Deadline } from '../deadline.js';
import type { Channel } from './channel.js';
import { type Reply, requestAll } from './exchanges.js';
import { atStatement, RowCounter, type Step, type StepResult } from './sequence.js';
import { failureError, type Effect, type ServerFailure } from './server-failure.js';
import { REFRESH_SCHEMA } from './statement-frames.js';
import { isStatementMissing } from './statement-runner.js';

/** A statement and its encoded request. */
export interface EncodedStep extends Step {
  readonly frame: Buffer;
  /** See `Capabilities.needsRefresh`. */
  readonly needsRefresh?: boolean;
}

/** The outcome of one caller's statements. It is final only after COMMIT. */
export interface Outcome {
  /** The results of the statements before the first error. */
  readonly results: StepResult[];
  /** The first error or missed expectation. The statements after it have run too. */
  error: DqliteError | undefined;
  /** How long the statements delayed those after them, in milliseconds. */
  ms: number;
}

/** Inside a transaction, BEGIN fails and changes nothing. */
const BEGIN = encodeCommand('BEGIN');
/** The generic code with which that BEGIN fails. Errors that keep the server from running it have other codes. */
const SQLITE_ERROR = 1;
const TRANSACTION_STATE_UNKNOWN = 'the node did not confirm that its transaction was still open';

/**
 * The requests of one round trip. Writes need an open transaction. An error can abort it (`ON CONFLICT ROLLBACK`, a
 * trigger, a full disk), so a BEGIN goes before each write that follows another request. Without that BEGIN, the write
 * would autocommit.
 */
export class Pipeline {
  /** After {@link send}: the first error that concerns the transaction or the connection, and not one statement. */
  failure: DqliteError | undefined;
  readonly #channel: Channel;
  readonly #effect: Effect;
  readonly #frames: Buffer[] = [];
  readonly #handlers: ((reply: Reply) => void)[] = [];
  #needsGuard = false;
  /** Whether the last BEGIN showed that a transaction is open. If not, the next write may have autocommitted. */
  #isOpen = true;

  constructor(channel: Channel, effect: Effect = 'transaction') {
    this.#channel = channel;
    this.#effect = effect;
  }

  /** Adds transaction control that must succeed. */
  command(sql: string): this {
    this.#require(encodeCommand(sql));
    return this;
  }

  /** Like BEGIN, a savepoint leaves a transaction open in any case. */
  savepoint(name: string): void {
    if (this.#needsGuard) this.guard();
    this.command(`SAVEPOINT ${name}`);
    this.#needsGuard = false;
  }

  /** Adds the BEGIN that reveals an aborted transaction. */
  guard(): void {
    this.#push(BEGIN, ({ response }) => {
      this.#isOpen = response.type !== 'failure' || response.code === SQLITE_ERROR;
      if (response.type !== 'failure')
        this.failure ??= new DqliteError('TRANSACTION_ENDED', { address: this.#channel.address });
      else if (!this.#isOpen) this.#fail(response);
    });
    this.#needsGuard = false;
  }

  /** Adds one caller's statements. @returns their outcome, which {@link send} fills in */
  add(steps: readonly EncodedStep[]): Outcome {
    const outcome: Outcome = { results: [], error: undefined, ms: 0 };
    const counter = new RowCounter();
    if (steps.some(({ needsRefresh }) => needsRefresh)) this.#require(REFRESH_SCHEMA);
    for (const step of steps) {
      if (step.statement.writes && this.#needsGuard) this.guard();
      this.#push(step.frame, ({ response, ms }) => {
        outcome.ms += ms;
        const result = this.#resultOf(step, response);
        if (result instanceof DqliteError) outcome.error ??= atStatement(result, step.index);
        else if (outcome.error === undefined) {
          outcome.results.push(result);
          outcome.error = counter.check(step, result);
        }
      });
    }
    return outcome;
  }

  /**
   * @throws DqliteError if nothing was sent, or the connection has closed. With `OUTCOME_UNKNOWN`, one of the writes
   * may have autocommitted.
   */
  async send(deadline: Deadline): Promise<this> {
    const replies = await requestAll(this.#channel, this.#frames, this.#effect, deadline);
    replies.forEach((reply, at) => this.#handlers[at]?.(reply));
    if (this.failure !== undefined && this.#channel.ended !== undefined) throw this.failure;
    return this;
  }

  #push(frame: Buffer, handler: (reply: Reply) => void): void {
    this.#frames.push(frame);
    this.#handlers.push(handler);
    this.#needsGuard = true;
  }

  #require(frame: Buffer): void {
    this.#push(frame, ({ response }) => response.type === 'failure' && this.#fail(response));
  }

  #resultOf({ statement }: Step, response: Reply['response']): StepResult | DqliteError {
    const { address } = this.#channel;
    const mayCommit = statement.writes && !this.#isOpen;
    if (response.type === 'failure') {
      const error = this.#errorOf(response, mayCommit ? 'durable' : this.#effect);
      if (isDqliteError(error, 'OUTCOME_UNKNOWN')) throw error;
      if (isStatementMissing(error) || !isDqliteError(error, 'CONSTRAINT', 'SQL'))
        this.failure ??= error;
      return error;
    }
    if (mayCommit) {
      const reason = TRANSACTION_STATE_UNKNOWN;
      return this.#close(new DqliteError('OUTCOME_UNKNOWN', { address, reason }));
    }
    if (response.type === 'result' && !statement.useQuery) {
      const { lastInsertId, rowsAffected } = response;
      return { columns: [], rows: [], lastInsertId, rowsAffected };
    }
    if (response.type === 'rows' && statement.useQuery) {
      const { columns, rows } = response;
      const rowsAffected = statement.returning ? rows.length : 0;
      return { columns, rows, lastInsertId: 0, rowsAffected };
    }
    const reason = `received an unexpected '${response.type}' response`;
    return this.#close(new DqliteError('PROTOCOL', { address, reason }));
  }

  #fail(failure: ServerFailure): void {
    const error = this.#errorOf(failure, this.#effect);
    this.failure ??= error;
  }

  #errorOf(failure: ServerFailure, effect: Effect): DqliteError {
    const { error, broken } = failureError(failure, this.#channel.address, effect);
    if (broken && this.#channel.ended === undefined) {
      this.failure = error;
      this.#channel.destroy(new Error(`the node responded with '${failure.message}'`));
    }
    return error;
  }

  #close(error: DqliteError): never {
    this.#channel.destroy(error);
    throw error;
  }
}

export function encodeCommand(sql: string): Buffer {
  return encodeRequest({ type: 'exec-sql', sql, parameters: [], schema: 0 });
}
