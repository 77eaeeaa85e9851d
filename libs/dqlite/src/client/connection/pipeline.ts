/** Sends the statements of one or more callers at once, and matches the responses to them. */
import { DqliteError, isDqliteError, toError } from '../../errors/index.js';
import { canCompare, type ChainLink, encodeLink, SKIPPED } from '../../wire/index.js';
import type { Deadline } from '../deadline.js';
import { withWrittenNames } from '../../sql/quoted-names.js';
import type { Capabilities } from './capabilities.js';
import type { Channel } from './channel.js';
import { encodeCommand, type Reply, requestAll } from './exchanges.js';
import { atStatement, RowCounter, type Step, type StepResult } from './sequence.js';
import { failureError, type Effect, type ServerFailure } from './server-failure.js';
import { REFRESH_SCHEMA } from './statement-frames.js';
import { isStatementMissing, withOwnId } from './statement-runner.js';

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
  /** The first error or missed expectation. The statements after it have not run. */
  error: DqliteError | undefined;
  /** How long the statements delayed those after them, in milliseconds. */
  ms: number;
}

interface Request {
  readonly frame: Buffer;
  readonly handle: (reply: Reply) => void;
  /** Set if it belongs to a chain. */
  readonly link?: ChainLink | undefined;
  /** Whether it must run, given the responses so far. By default, it must. */
  readonly isNeeded?: () => boolean;
  /** Whether it is sent only after all earlier responses have arrived, because the server cannot decide to skip it. */
  readonly waits?: boolean;
}

/** Inside a transaction, BEGIN fails and changes nothing. */
const BEGIN = encodeCommand('BEGIN');
/** The generic code with which that BEGIN fails. Errors that keep the server from running it have other codes. */
const SQLITE_ERROR = 1;
const TRANSACTION_STATE_UNKNOWN = 'the node did not confirm that its transaction was still open';

/**
 * The requests of one or more callers. A caller's statements form a chain, which stops at its first error or missed
 * expectation. On the pinned engine, all requests take one round trip. Otherwise the client waits for the
 * outcome of each statement before it sends the same caller's next one.
 *
 * Writes need an open transaction. An error can abort it (`ON CONFLICT ROLLBACK`, a trigger, a full disk), so a BEGIN
 * goes before each write that can follow an error. Without that BEGIN, the write would autocommit.
 */
export class Pipeline {
  /** After {@link send}: the first error that concerns the transaction or the connection, and not one statement. */
  failure: DqliteError | undefined;
  readonly #channel: Channel;
  readonly #effect: Effect;
  readonly #requests: Request[] = [];
  readonly #isPinned: boolean;
  #needsGuard = false;
  /** Whether the last BEGIN showed that a transaction is open. If not, the next write may have autocommitted. */
  #isOpen = true;

  constructor(channel: Channel, server: Capabilities, effect: Effect = 'transaction') {
    this.#channel = channel;
    this.#isPinned = server.isPinned;
    this.#effect = effect;
  }

  /** Adds transaction control that must succeed. */
  command(sql: string): this {
    this.#require(encodeCommand(sql));
    return this;
  }

  /** Like BEGIN, a savepoint leaves a transaction open in any case. */
  savepoint(name: string): void {
    if (this.#needsGuard) this.#guard();
    this.command(`SAVEPOINT ${name}`);
    this.#needsGuard = false;
  }

  /**
   * Adds one caller's statements.
   *
   * @param undo transaction control that runs only if they fail, and must then succeed
   * @returns their outcome, which {@link send} fills in
   */
  add(steps: readonly EncodedStep[], undo?: string): Outcome {
    const outcome: Outcome = { results: [], error: undefined, ms: 0 };
    const counter = new RowCounter();
    if (steps.some(({ needsRefresh }) => needsRefresh)) this.#require(REFRESH_SCHEMA);
    if (this.#needsGuard && steps.some(({ statement }) => statement.writes)) this.#guard();
    const isChain = this.#isPinned && (steps.length > 1 || undo !== undefined);
    // Whether the server knows if the previous statement has failed.
    let serverKnows = true;
    for (const [at, step] of steps.entries()) {
      const isContinuation = at > 0 && step.index === steps[at - 1]?.index;
      const link = isChain ? linkOf(step, at === 0, isContinuation) : undefined;
      this.#push({
        frame: step.frame,
        link,
        isNeeded: () => outcome.error === undefined,
        // The read that completes a write is part of the same statement.
        waits: !serverKnows && (isChain || !isContinuation || step.statement.writes),
        handle: ({ response, ms }) => {
          outcome.ms += ms;
          const result = this.#resultOf(step, response);
          if (result instanceof DqliteError) outcome.error ??= atStatement(result, step.index);
          else if (outcome.error === undefined) {
            outcome.results.push(result);
            outcome.error = counter.check(step, result);
          }
        },
      });
      serverKnows = link !== undefined && link.expectedRows === step.expectRows && !step.mustAddRow;
    }
    if (undo !== undefined) {
      const isNeeded = (): boolean => outcome.error !== undefined;
      const link = isChain ? ({ role: 'if-failed' } as const) : undefined;
      this.#require(encodeCommand(undo), { link, isNeeded, waits: !serverKnows });
    }
    return outcome;
  }

  /**
   * @throws DqliteError if nothing was sent, or the connection has closed. With `OUTCOME_UNKNOWN`, one of the writes
   * may have autocommitted.
   */
  async send(deadline: Deadline): Promise<this> {
    const turn: Request[] = [];
    let isFirstTurn = true;
    for (const request of this.#requests) {
      if (request.waits === true && turn.length > 0) {
        await this.#sendTurn(turn.splice(0), deadline, isFirstTurn);
        isFirstTurn = false;
        if (this.failure !== undefined) break;
      }
      const isNeeded = request.isNeeded?.() ?? true;
      // The server decides whether to undo a chain, unless an earlier turn has shown its failure.
      if (request.link?.role === 'if-failed')
        turn.push(isNeeded ? { ...request, link: undefined } : request);
      else if (isNeeded) turn.push(request);
    }
    if (turn.length > 0) await this.#sendTurn(turn, deadline, isFirstTurn);
    if (this.failure !== undefined && this.#channel.ended !== undefined) throw this.failure;
    return this;
  }

  async #sendTurn(
    requests: readonly Request[],
    deadline: Deadline,
    isFirst: boolean,
  ): Promise<void> {
    const frames = requests.map(({ frame, link }) => (link ? encodeLink(frame, link) : frame));
    let replies: readonly Reply[];
    try {
      replies = await requestAll(this.#channel, frames, this.#effect, deadline);
    } catch (error) {
      // A deadline that expires between two turns must end the transaction too.
      if (!isFirst) this.#channel.destroy(toError(error));
      throw error;
    }
    for (const [at, reply] of replies.entries()) {
      const request = requests[at];
      const hasRun = reply.response.type !== 'failure' || reply.response.code !== SKIPPED;
      if (request?.link !== undefined && hasRun !== request.isNeeded?.()) {
        const reason = 'the node and the client disagree on whether a statement has failed';
        this.#close(new DqliteError('PROTOCOL', { address: this.#channel.address, reason }));
      }
      if (hasRun) request?.handle(reply);
    }
  }

  #push(request: Request): void {
    this.#requests.push(request);
    this.#needsGuard = true;
  }

  #require(frame: Buffer, condition?: Omit<Request, 'frame' | 'handle'>): void {
    const handle = ({ response }: Reply): void => {
      if (response.type === 'failure') this.#fail(response);
    };
    this.#push({ frame, handle, ...condition });
  }

  /** Adds the BEGIN that reveals an aborted transaction. */
  #guard(): void {
    const handle = ({ response }: Reply): void => {
      this.#isOpen = response.type !== 'failure' || response.code === SQLITE_ERROR;
      if (response.type !== 'failure')
        this.failure ??= new DqliteError('TRANSACTION_ENDED', { address: this.#channel.address });
      else if (!this.#isOpen) this.#fail(response);
    };
    this.#push({ frame: BEGIN, handle });
    this.#needsGuard = false;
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
      return { columns: [], rows: [], ...withOwnId(statement, response, this.#isPinned) };
    }
    if (response.type === 'rows' && statement.useQuery) {
      const { columns, rows } = withWrittenNames(statement, response);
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

function linkOf(step: Step, isFirst: boolean, isContinuation: boolean): ChainLink {
  return {
    role: isFirst ? 'first' : 'unless-failed',
    addsToCount: isContinuation,
    countsResultRows: step.statement.returning,
    expectedCount: step.expectAffected,
    expectedRows: step.expectRows && canCompare(step.expectRows) ? step.expectRows : undefined,
  };
}
