/**
 * The Git repository in which a maintainer edits one series. The tag `release` is upstream's source. The tag `saved` is
 * the commit that was last exported or saved, and a setting holds the hash that the series had then.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readSeries } from '../../libs/engine/series.mjs';

const UNFINISHED = ['rebase-merge', 'rebase-apply', 'MERGE_HEAD', 'CHERRY_PICK_HEAD', 'BISECT_LOG'];

export class PatchTree {
  /**
   * @param {string} parent
   * @param {'libdqlite' | 'sqlite'} project
   * @param {string} pinned the version of the pinned release
   * @param {string} engine the folder that contains patches/ and c/
   */
  constructor(parent, project, pinned, engine) {
    Object.assign(this, { folder: join(parent, project), project, pinned, engine });
  }

  /**
   * Runs Git without the user's configuration and variables, and never on an enclosing repository.
   *
   * @type {(args: string[], options?: {input?: string, env?: NodeJS.ProcessEnv}) => string}
   */
  git(args, { input, env } = {}) {
    return execFileSync('git', args, {
      cwd: this.folder,
      env: {
        PATH: process.env['PATH'],
        GIT_CONFIG_NOSYSTEM: '1',
        GIT_DIR: join(this.folder, '.git'),
        ...env,
      },
      input,
      stdio: 'pipe',
      encoding: 'utf8',
      maxBuffer: Infinity,
      timeout: 60_000,
    });
  }

  /** @type {(revision: string) => string} its hash, or an empty string if it does not exist */
  resolve(revision) {
    if (!existsSync(join(this.folder, '.git', 'HEAD'))) return '';
    return this.git(['rev-list', '--ignore-missing', '--max-count=1', revision, '--']).trim();
  }

  /** @type {(revision: string) => {author: string, message: string}} */
  readCommit(revision) {
    const commit = this.git(['cat-file', 'commit', revision]);
    const [, author, message] = /^author (.*>)[^]*?\n\n([^]*)/m.exec(commit);
    return { author, message };
  }

  /** @type {(version: string) => boolean} */
  hasRelease(version) {
    return this.readCommit('refs/tags/release').message === `${this.project} ${version}\n`;
  }

  /** @returns {ReturnType<typeof readSeries>} */
  readSeries() {
    return readSeries(this.project, this.engine);
  }

  /** @returns {boolean} whether patches/ and c/ are as they were at the last export or save */
  isCurrent() {
    return this.git(['config', '--default=', 'series.hash']).trim() === this.#seriesHash();
  }

  markSaved() {
    this.git(['update-ref', 'refs/tags/saved', 'HEAD']);
    this.git(['config', 'series.hash', this.#seriesHash()]);
  }

  assertClean() {
    if (UNFINISHED.some((name) => existsSync(join(this.folder, '.git', name)))) {
      throw new Error(
        `${this.folder} has an unfinished rebase or other Git operation. Finish or abort it.`,
      );
    }
    const changes = this.git(['status', '--porcelain', '--untracked-files=all']);
    if (changes !== '') {
      throw new Error(`${this.folder} has uncommitted changes. Commit or stash them:\n${changes}`);
    }
  }

  /** @returns {Error} */
  outdatedError() {
    return new Error(
      `${this.folder} is older than the patches in libs/engine. To keep its unsaved commits, run ` +
        '"git branch unsaved && git reset --hard saved" there. Then run "npm run engine:patches", ' +
        'and cherry-pick your changes from that branch.',
    );
  }

  #seriesHash() {
    return createHash('sha256').update(JSON.stringify(this.readSeries())).digest('hex');
  }
}
