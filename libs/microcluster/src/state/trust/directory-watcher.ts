/** Tells that something in a directory changed, once per burst of changes. */
import { statSync, watch, type FSWatcher } from 'node:fs';
import { clearInterval, clearTimeout, setInterval, setTimeout } from '@microcluster/dqlite/timers';

/** An editor's save is several events; this is how long, in milliseconds, they are gathered. */
const GATHER_MS = 50;
/** How often to look, in milliseconds, where the kernel has no watch left to give. */
const POLL_MS = 5_000;

/** Watches one directory, not its subdirectories, also after another one has taken its place. */
export class DirectoryWatcher {
  #watcher: FSWatcher | undefined;
  /** The inode that is watched: the kernel follows it, and not the path. */
  #watched: bigint | undefined;
  #gathering: NodeJS.Timeout | undefined;
  #polling: NodeJS.Timeout | undefined;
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
    this.#follow();
  }

  /** Idempotent. */
  close(): void {
    this.#closed = true;
    this.#watcher?.close();
    clearTimeout(this.#gathering);
    clearInterval(this.#polling);
  }

  #gather(): void {
    if (this.#closed || this.#gathering !== undefined) return;
    this.#gathering = setTimeout(() => {
      this.#gathering = undefined;
      if (this.#polling === undefined) this.#follow();
      this.onChange();
    }, GATHER_MS);
    this.#gathering.unref();
  }

  #follow(): void {
    try {
      const { ino } = statSync(this.directory, { bigint: true });
      if (ino === this.#watched) return;
      this.#watcher?.close();
      this.#watcher = watch(this.directory, { persistent: false }, () => this.#gather());
      this.#watcher.on('error', (error) => this.#degrade(error));
      this.#watched = ino;
    } catch (error) {
      this.#degrade(error);
    }
  }

  #degrade(error: unknown): void {
    if (this.#closed || this.#polling !== undefined) return;
    this.#watcher?.close();
    this.#polling = setInterval(() => this.#gather(), POLL_MS);
    this.#polling.unref();
    this.onDegraded(error);
  }
}
