/**
 * Applies the data source's option `sharedCommit` to a query runner (docs/explanation/shared-commits.md). It takes effect
 * only within an operation whose outcome the data source delivers itself, so that no provisional read becomes a result.
 */
import { errorAfterRollback } from '../errors/index.js';

export class CommitSharing {
  private operations = 0;
  private rollbackError: unknown;

  /** @param options those of the data source */
  isDefault(options: object): boolean {
    return this.operations > 0 && Reflect.get(options, 'sharedCommit') === true;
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
    if (this.operations > 0) this.rollbackError = error;
  }
}
