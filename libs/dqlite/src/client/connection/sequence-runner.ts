/** Encodes sequences, and runs those that do not take part in a group commit. */
import { toError } from '../../errors/index.js';
import { Deadline } from '../deadline.js';
import { classify } from '../../sql/statement.js';
import type { BriefTransactions } from './brief-transaction.js';
import type { Capabilities } from './capabilities.js';
import type { Channel } from './channel.js';
import { encodeCommand } from './exchanges.js';
import { type EncodedStep, type Outcome, Pipeline } from './pipeline.js';
import {
  atStatement,
  mainStatement,
  needsSavepoint,
  type Sequence,
  type StepResult,
} from './sequence.js';
import type { StatementFrames } from './statement-frames.js';
import { CLEAN_UP_MS, isStatementMissing, type StatementRunner } from './statement-runner.js';
import type { TransactionState } from './transaction-state.js';

const ROLLBACK = classify('ROLLBACK');

/** The caller must hold the session lock. */
export class SequenceRunner {
  #savepoints = 0;

  constructor(
    private readonly channel: Channel,
    private readonly server: Capabilities,
    private readonly frames: StatementFrames,
    private readonly runner: StatementRunner,
    private readonly transaction: TransactionState,
    private readonly brief: BriefTransactions,
  ) {}

  /** Encodes the steps, unless {@link prepare} would reject one of them, or it needs {@link requireReturning}. */
  tryEncode(steps: Sequence): EncodedStep[] | undefined {
    const isReady = steps.every(
      ({ statement, parameters }) =>
        this.frames.accepts(statement, parameters) &&
        (!statement.returning || this.server.isReturningConfirmed),
    );
    return isReady ? this.#encode(steps) : undefined;
  }

  /** Prepares, checks and encodes the steps. Executes nothing. */
  async prepare(steps: Sequence, deadline: Deadline): Promise<EncodedStep[]> {
    const effect = this.transaction.status === 'open' ? 'transaction' : 'none';
    await this.frames.prepareAll(steps, effect, deadline);
    return this.#encode(steps);
  }

  /** Throws if a step has RETURNING and the server lacks it. Call it inside a transaction. */
  async requireReturning(steps: readonly EncodedStep[], deadline: Deadline): Promise<void> {
    const step = steps.find(({ statement }) => statement.returning);
    if (step === undefined) return;
    await this.server.requireReturning(deadline).catch((error: unknown) => {
      throw atStatement(error, step.index);
    });
  }

  async run(steps: Sequence, deadline: Deadline): Promise<StepResult[]> {
    const encoded = await this.prepare(steps, deadline);
    try {
      if (this.transaction.status !== 'none') return await this.#nested(steps, encoded, deadline);
      if (!mainStatement(steps).writes) return await this.#readOnly(encoded, deadline);
      return await this.brief.run(deadline, () => this.#alone(encoded, deadline));
    } catch (error) {
      // Only a single write in the caller's transaction is not undone.
      const isUndone = this.transaction.status === 'none' || needsSavepoint(steps);
      if (!isStatementMissing(error)) throw error;
      this.frames.clearCache();
      if (!isUndone || this.transaction.status === 'ended') throw error;
      return this.run(steps, deadline);
    }
  }

  #encode(steps: Sequence): EncodedStep[] {
    return steps.map((step) => {
      try {
        this.frames.check(step.statement, step.parameters);
        const frame = this.frames.encode(step.statement, step.parameters);
        return { ...step, frame, needsRefresh: this.server.needsRefresh(step.statement) };
      } catch (error) {
        throw atStatement(error, step.index);
      }
    });
  }

  /** The transaction state does not record this read transaction, so a lost read can be retried. */
  async #readOnly(steps: readonly EncodedStep[], deadline: Deadline): Promise<StepResult[]> {
    const pipeline = new Pipeline(this.channel, this.server, 'none').command('BEGIN');
    const outcome = pipeline.add(steps);
    const { failure } = await pipeline.command('ROLLBACK').send(deadline);
    if (failure !== undefined) this.channel.destroy(failure);
    const error = outcome.error ?? failure;
    if (error !== undefined) throw error;
    return outcome.results;
  }

  async #alone(steps: readonly EncodedStep[], deadline: Deadline): Promise<StepResult[]> {
    const { results, error } = await this.#send(steps, undefined, deadline);
    if (error === undefined) return results;
    // Roll back before rejecting. A row count may depend on uncommitted writes, and the leader responds when they commit.
    await this.runner.command(ROLLBACK, [], deadline);
    throw error;
  }

  async #nested(
    steps: Sequence,
    encoded: readonly EncodedStep[],
    deadline: Deadline,
  ): Promise<StepResult[]> {
    const savepoint = needsSavepoint(steps) ? `microcluster_${++this.#savepoints}` : undefined;
    const { results, error } = await this.#send(encoded, savepoint, deadline);
    if (error === undefined) {
      // The response does not matter, because the enclosing transaction also ends a savepoint that is left open.
      if (savepoint !== undefined) this.channel.notify(encodeCommand(`RELEASE ${savepoint}`));
      return results;
    }
    if (savepoint === undefined) await this.runner.failed(mainStatement(steps), error);
    else await this.#undo(savepoint);
    throw error;
  }

  async #send(
    steps: readonly EncodedStep[],
    savepoint: string | undefined,
    deadline: Deadline,
  ): Promise<Outcome> {
    await this.requireReturning(steps, deadline);
    for (const { statement } of steps) this.transaction.sending(statement);
    const pipeline = new Pipeline(this.channel, this.server);
    if (savepoint !== undefined) pipeline.savepoint(savepoint);
    const outcome = pipeline.add(steps);
    const { failure } = await pipeline.send(deadline);
    outcome.error ??= failure;
    return outcome;
  }

  /** If the savepoint is gone, an error has aborted the transaction. */
  async #undo(savepoint: string): Promise<void> {
    const deadline = new Deadline({ deadlineMs: CLEAN_UP_MS });
    try {
      const undo = new Pipeline(this.channel, this.server).command(`ROLLBACK TO ${savepoint}`);
      const { failure } = await undo.command(`RELEASE ${savepoint}`).send(deadline);
      if (failure === undefined) return;
      await new Pipeline(this.channel, this.server).command('ROLLBACK').send(deadline);
      this.transaction.endedByError();
    } catch (error) {
      this.channel.destroy(toError(error));
    }
  }
}
