/**
 * Makes an operation of several statements atomic inside a transaction, such as a `save()` with cascades.
 *
 * Unlike a nested transaction, the application has not asked for this level, so it blocks as little as it can. It takes
 * the connection only at its first write, after the reads and the `before` hooks. Its parent can still read, because a
 * subscriber may be waiting for such a read. Its parent waits for the work that its subscribers leave behind.
 */
import { OPERATION_SAVEPOINT } from '../../client/connection/statement-runner.js';
import type { SqlCallOptions } from '../../engine/engine.js';
import { toQueryFailedError } from '../compat/query-events.js';
import { type DeadlineFactory, type LevelOwner, TransactionLevel } from './transaction-level.js';
import { type ScopeRunner, transactionScopes } from './transaction-scope.js';

/** No query runner owns such a level, so `commitTransaction()` cannot end it. */
const OWNER: LevelOwner = { runner: {}, isExplicit: false, capturesRunner: false };

export class OperationLevel extends TransactionLevel {
  declare parent: TransactionLevel;
  /** Set from the first write on. */
  private opening: Promise<void> | undefined;
  private hasSavepoint = false;
  private readonly savepoint = `${OPERATION_SAVEPOINT}${this.depth}`;

  constructor(
    parent: TransactionLevel,
    private readonly options: () => SqlCallOptions,
  ) {
    super(parent.connection, OWNER, parent);
  }

  /** Runs `work` in this level, and undoes its writes if it rejects. */
  async perform<T>(
    runner: ScopeRunner,
    createDeadline: DeadlineFactory,
    work: () => Promise<T>,
  ): Promise<T> {
    const release = (options?: SqlCallOptions): Promise<unknown> =>
      this.connection.run(`RELEASE ${this.savepoint}`, [], options);
    try {
      const result = await transactionScopes.run({ runner, level: this }, work);
      if (this.opening === undefined) this.close('committed');
      else {
        await this.opening
          .then(() => this.commit(createDeadline, () => release(this.options())))
          .catch((error: unknown) => {
            throw toQueryFailedError(runner, `RELEASE ${this.savepoint}`, [], error);
          });
      }
      return result;
    } catch (error) {
      // The rollback ignores the caller's signal and deadline. If it fails, so does the parent.
      const undo = async (): Promise<void> => {
        if (!this.hasSavepoint) return;
        await this.connection.run(`ROLLBACK TO ${this.savepoint}`);
        await release();
      };
      if (this.opening === undefined) this.close('rolled-back');
      else
        await Promise.allSettled([this.opening.finally(() => this.rollBack(createDeadline, undo))]);
      throw error;
    }
  }

  override get admitsReads(): boolean {
    return this.hasSavepoint && this.isOpen;
  }

  override participate(): () => void {
    return this.parent.participate();
  }

  override addPending(work: unknown): void {
    this.parent.addPending(work);
  }

  override read<T>(...call: Parameters<typeof this.run<T>>): Promise<T> {
    const { host } = this;
    if (host === this) return super.read(...call);
    // A sibling's subscriber may be waiting for this one.
    if (transactionScopes.get()?.isSubscriber === true) return host.levelOfRead.read(...call);
    // Wait for the end of a sibling, because its rows must not decide what this operation writes.
    return host.run(...call);
  }

  /** The level whose turn on the connection this one uses: an ancestor's, until its first write. */
  private get host(): TransactionLevel {
    if (this.opening !== undefined || !this.isOpen) return this;
    const parent = this.parent.effective;
    return parent instanceof OperationLevel ? parent.host : parent;
  }

  override async run<T>(
    createDeadline: DeadlineFactory,
    statement: () => Promise<T>,
    prepare?: () => Promise<void>,
  ): Promise<T> {
    if (!this.hasSavepoint && this.isOpen) await this.open(createDeadline);
    return super.run(createDeadline, statement, prepare);
  }

  override async nest(...call: Parameters<TransactionLevel['nest']>): Promise<TransactionLevel> {
    if (!this.hasSavepoint && this.isOpen) await this.open(call[0]);
    return super.nest(...call);
  }

  private open(createDeadline: DeadlineFactory): Promise<void> {
    return (this.opening ??= this.parent.effective.addOpeningChild(this.openNow(createDeadline)));
  }

  private async openNow(createDeadline: DeadlineFactory): Promise<void> {
    void this.parent.writes?.send();
    await this.parent.effective.nest(createDeadline, this);
    const sql = `SAVEPOINT ${this.savepoint}`;
    await super.run(createDeadline, () => this.connection.run(sql, [], this.options()));
    this.hasSavepoint = true;
  }
}
