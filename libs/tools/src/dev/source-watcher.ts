/** Watches the files that the build reads. */
import { once } from 'node:events';
import { basename, dirname, join, relative } from 'node:path';
import { watch, type FSWatcher } from 'chokidar';
import { isInside, sourceFolders } from '../source-folders.js';
import { printProblem } from './output.js';

const SETTINGS = /^((package|nest-cli|tsconfig.*)\.json|rspack\.config\.js)$/;
/** Tests, dependencies, and the temporary files of editors. */
const IGNORED = /\.(spec|test)\.ts$|\/node_modules$|\/[.#][^/]*$|~$/;
/** Saving several files, or switching branches, counts as one change. */
const QUIET_MS = 100;

/** Whether `path` is in a source folder, is one of its parents, or holds settings there. Paths are relative to the project. */
export function isSource(path: string, folders: readonly string[]): boolean {
  const isParent = (parent: string): boolean =>
    ['', '.'].includes(parent) || folders.some((folder) => isInside(parent, folder));
  const isSettings = SETTINGS.test(basename(path)) && isParent(dirname(path));
  const isCode = folders.some((folder) => isInside(folder, path));
  return isParent(path) || isSettings || (isCode && !IGNORED.test(path));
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

  static async start(project: string, main: string): Promise<SourceWatcher> {
    let folders = sourceFolders(project, main).all;
    const watcher = watch(project, {
      ignoreInitial: true,
      ignored: (path) => !isSource(relative(project, path), folders),
    });
    watcher.on('all', (_, path) => {
      if (basename(path) !== 'nest-cli.json') return;
      const previous = folders;
      folders = sourceFolders(project, main).all;
      watcher.add(folders.filter((it) => !previous.includes(it)).map((it) => join(project, it)));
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
