/**
 * Tracks the operations of a query runner whose outcome the data source delivers itself. Only their transactions may read
 * data that is confirmed at their end: the rows of a shared commit (docs/explanation/shared-commits.md), and those of a
 * leader that may have been replaced.
 */
import type { SqlCallOptions } from '../../engine/engine.js';
import { errorAfterRollback } from '../../errors/index.js';

export class CommitSharing {
  private operations = 0;
  private rollbackError: unknown;

  get isActive(): boolean {
    return this.operations > 0;
  }

  /** The defaults of a transaction that is beginning. @param options those of the data source */
  beginOptions(options: object): SqlCallOptions {
    const confirmsAtEnd = this.isActive;
    return {
      confirmsAtEnd,
      sharedCommit: confirmsAtEnd && Reflect.get(options, 'sharedCommit') === true,
    };
  }

  /** Runs an operation that begins and ends a transaction, and that ignores the error of its rollback. */
  async during<T>(operation: () => Promise<T>): Promise<T> {
    this.operations += 1;
    try {
      return await operation();
    } catch (error) {
      throw errorAfterRollback(error, this.rollbackError);
    } finally {
      this.operations -= 1;
      this.rollbackError = undefined;
    }
  }

  rollbackFailed(error: unknown): void {
    if (this.isActive) this.rollbackError = error;
  }
}
