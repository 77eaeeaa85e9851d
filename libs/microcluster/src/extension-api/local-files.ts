/** Files that a library keeps on one member, outside the database. */
import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import {
  removeFileDurably,
  removeTemporaryFiles,
  writeFileAtomic,
} from '@microcluster/dqlite/internal/atomic-file';
import { Injectable } from '@nestjs/common';
import { DaemonState } from '../cluster/member/daemon-state.js';
import { isPresent, readIfPresent } from '../state/file-presence.js';
import { STATE_LAYOUT } from '../state/layout.js';
import { StateDirectory } from '../state/state-directory.js';

const NAME = /^[a-z][a-z\d.-]{0,99}$/;
const FILE_MODE = 0o600;
/** A temporary file of this age is left over from a crash, and not part of a concurrent write. */
const ABANDONED_MS = 600_000;

/**
 * Reads and writes a library's own files in this member's state directory.
 *
 * The files are neither replicated nor backed up, and are deleted when the member leaves the cluster. A
 * name starts with the library's name, and has up to 100 lowercase letters, digits, dots and hyphens.
 */
@Injectable()
export class LocalFiles {
  /** @internal */
  constructor(
    private readonly state: StateDirectory,
    private readonly lifecycle: DaemonState,
  ) {}

  /** Returns `undefined` if there is no such file. */
  async read(name: string): Promise<string | undefined> {
    return readIfPresent(this.pathOf(name));
  }

  /** Replaces the file atomically. Does nothing while the daemon belongs to no cluster. */
  async write(name: string, text: string): Promise<void> {
    const file = this.pathOf(name);
    if (!this.lifecycle.hasMemberState) return;
    const directory = path.dirname(file);
    await mkdir(directory, { mode: STATE_LAYOUT.localFiles.mode, recursive: true });
    await removeTemporaryFiles(directory, ABANDONED_MS);
    await writeFileAtomic(file, text, FILE_MODE);
  }

  /** Deletes the file if it exists. */
  async remove(name: string): Promise<void> {
    const file = this.pathOf(name);
    if (await isPresent(file)) await removeFileDurably(file);
  }

  private pathOf(name: string): string {
    if (!NAME.test(name)) {
      throw new TypeError(
        `The name of a local file is ${JSON.stringify(name)}; use up to 100 lowercase letters, digits, dots and hyphens`,
      );
    }
    return path.join(this.state.path, STATE_LAYOUT.localFiles.name, name);
  }
}
