/** Makes an operation that changes several files crash-safe. */
import { StateFile, type StateFileOptions } from './state-file.js';

/**
 * A write-ahead record of one operation. The intent is durable before the first file changes, and is removed after the
 * last one has changed. A journal that exists at startup therefore means that the operation was interrupted.
 *
 * Use {@link run} and {@link resume} if one function performs the operation. Use {@link begin}, {@link pending} and
 * {@link end} if its steps run elsewhere, or if an interrupted operation is rolled back instead of completed.
 */
export class Journal<T> {
  private readonly file: StateFile<T>;

  constructor(options: StateFileOptions<T>) {
    this.file = new StateFile(options);
  }

  /** Records the intent, replacing any earlier one. */
  begin(directory: string, intent: T): Promise<void> {
    return this.file.write(directory, intent);
  }

  /** The intent of an operation that has begun and not ended. Applies the corruption policy. */
  pending(directory: string): Promise<T | undefined> {
    return this.file.read(directory);
  }

  /** Removes the journal durably, so that a power failure cannot make a finished operation look interrupted. */
  end(directory: string): Promise<void> {
    return this.file.remove(directory);
  }

  /**
   * Records the intent, applies it, and removes the journal. If `apply` rejects, the journal stays for {@link resume}.
   *
   * @param apply must be idempotent, and must make its changes durable before it resolves
   */
  async run(directory: string, intent: T, apply: (intent: T) => Promise<void>): Promise<void> {
    await this.begin(directory, intent);
    await apply(intent);
    await this.end(directory);
  }

  /**
   * Completes an interrupted operation, if there is one.
   *
   * @param onDeleted called with the parse error if the corruption policy deleted the journal
   */
  async resume(
    directory: string,
    apply: (intent: T) => Promise<void>,
    onDeleted?: (error: unknown) => void,
  ): Promise<void> {
    const intent = await this.file.read(directory, onDeleted);
    if (intent === undefined) return;
    await apply(intent);
    await this.end(directory);
  }
}
