/** Watches the files that the build reads. */
import { once } from 'node:events';
import { relative } from 'node:path';
import { watch, type FSWatcher } from 'chokidar';
import { printProblem } from './output.js';

const WATCHED = /^(|package\.json|tsconfig[^/]*\.json|src|src\/.*)$/;
/** Tests, and the temporary files of editors. */
const IGNORED = /\.(spec|test)\.ts$|\/[.#][^/]*$|~$/;
/** Saving several files, or switching branches, counts as one change. */
const QUIET_MS = 100;

/** @param path relative to the project */
export function isSource(path: string): boolean {
  return WATCHED.test(path) && !IGNORED.test(path);
}

export class SourceWatcher {
  private change = new AbortController();
  private timer: NodeJS.Timeout | undefined;

  private constructor(private readonly watcher: FSWatcher) {
    watcher.on('all', () => {
      clearTimeout(this.timer);
      this.timer = setTimeout(() => this.change.abort(), QUIET_MS);
    });
    watcher.on('error', (error) => printProblem(`Cannot watch for changes: ${String(error)}`));
  }

  static async start(project: string): Promise<SourceWatcher> {
    const watcher = watch(project, {
      ignoreInitial: true,
      ignored: (path) => !isSource(relative(project, path)),
    });
    const sources = new SourceWatcher(watcher);
    // The listener above reports an error, and the other files are still watched.
    await once(watcher, 'ready').catch(() => undefined);
    return sources;
  }

  /** Returns a signal that aborts at the next change. */
  nextChange(): AbortSignal {
    this.change = new AbortController();
    return this.change.signal;
  }

  async close(): Promise<void> {
    await this.watcher.close();
    clearTimeout(this.timer);
  }
}
