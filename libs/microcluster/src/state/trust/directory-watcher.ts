/** Reports changes in a directory, debounced. */
import { statSync, watch, type FSWatcher } from 'node:fs';
import {
  clearInterval,
  clearTimeout,
  setInterval,
  setTimeout,
} from '@microcluster/dqlite/internal/timers';

/** Saving a file in an editor causes several events. Events within this period are reported once. */
const DEBOUNCE_MS = 50;
/** The polling interval if the directory cannot be watched, for example when inotify watches are exhausted. */
const POLL_MS = 5_000;

/** Watches one directory, without its subdirectories. Keeps working if the directory is replaced. */
export class DirectoryWatcher {
  #watcher: FSWatcher | undefined;
  /** The kernel watches an inode rather than a path, so a replaced directory needs a new watch. */
  #watchedInode: bigint | undefined;
  #debounceTimer: NodeJS.Timeout | undefined;
  #pollTimer: NodeJS.Timeout | undefined;
  #closed = false;

  /**
   * @param onChange called after each burst of changes
   * @param onDegraded called when the watch fails and polling takes over
   */
  constructor(
    private readonly directory: string,
    private readonly onChange: () => void,
    private readonly onDegraded: (error: unknown) => void,
  ) {
    this.#watch();
  }

  /** Idempotent. */
  close(): void {
    this.#closed = true;
    this.#watcher?.close();
    clearTimeout(this.#debounceTimer);
    clearInterval(this.#pollTimer);
  }

  #debounce(): void {
    if (this.#closed || this.#debounceTimer !== undefined) return;
    this.#debounceTimer = setTimeout(() => {
      this.#debounceTimer = undefined;
      if (this.#pollTimer === undefined) this.#watch();
      this.onChange();
    }, DEBOUNCE_MS);
    this.#debounceTimer.unref();
  }

  #watch(): void {
    try {
      const { ino } = statSync(this.directory, { bigint: true });
      if (ino === this.#watchedInode) return;
      this.#watcher?.close();
      this.#watcher = watch(this.directory, { persistent: false }, () => this.#debounce());
      this.#watcher.on('error', (error) => this.#fallBackToPolling(error));
      this.#watchedInode = ino;
    } catch (error) {
      this.#fallBackToPolling(error);
    }
  }

  #fallBackToPolling(error: unknown): void {
    if (this.#closed || this.#pollTimer !== undefined) return;
    this.#watcher?.close();
    this.#pollTimer = setInterval(() => this.#debounce(), POLL_MS);
    this.#pollTimer.unref();
    this.onDegraded(error);
  }
}
