/** The installer's directory, which only root can write: the status, and the files of one update. */
import { existsSync } from 'node:fs';
import { mkdir, open, readdir, readFile, realpath, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { INSTALLER_STATUS_FILE, installerStatusSchema } from '@microcluster/nest/internal/updates';
import { z } from 'zod';
import { INSTALLER_COPY, INSTALLER_FILES, updateFolder } from './paths.js';
import { flush, run } from './programs.js';
import { linkOrCopy } from './repack.js';

/** The next release's installer reads these fields too, so a new one needs a default. */
const stateSchema = installerStatusSchema.extend({
  /** The version that was installed during the check. */
  previous: z.string().default(''),
  /** The last step of the installation that has begun. */
  step: z.enum(['prepare', 'install', 'start', 'reinstall']).default('prepare'),
  migration_seconds: z.number().default(0),
  irreversible: z.boolean().default(false),
  waiting: z.boolean().default(false),
  /** The latest uploads that have ended. */
  ended: z.array(z.string()).default([]),
});
export type State = z.output<typeof stateSchema>;

export const EMPTY_STATE: State = stateSchema.parse({
  id: '',
  phase: 'finished',
  standalone: false,
  version: null,
  activity: null,
  error: null,
  log: [],
  dry_run: null,
});

export class Workspace {
  state = EMPTY_STATE;
  /** Only root can read this folder. */
  readonly packages: string;
  readonly next: string;
  readonly previous: string;
  /** The Node of the installer's copy. It exists while an update is unfinished. */
  readonly node: string;
  private readonly status: string;

  /** @param gid the group that may read the status */
  constructor(
    readonly directory: string,
    private readonly gid: number,
  ) {
    this.packages = join(directory, 'packages');
    this.next = join(this.packages, 'next.deb');
    this.previous = join(this.packages, 'previous.deb');
    this.node = join(directory, INSTALLER_COPY, INSTALLER_FILES.node);
    this.status = join(directory, INSTALLER_STATUS_FILE);
  }

  async load(): Promise<void> {
    if (!existsSync(this.status)) return;
    const content = await readFile(this.status, 'utf8');
    try {
      this.state = stateSchema.parse(JSON.parse(content));
    } catch {
      console.error(`Ignoring ${this.status}, because it is damaged`);
    }
  }

  async save(change: Partial<State>): Promise<void> {
    const state = { ...this.state, ...change };
    if (isDeepStrictEqual(state, this.state)) return;
    {
      await using file = await open(`${this.status}.new`, 'w', 0o640);
      await file.chown(0, this.gid);
      await file.writeFile(JSON.stringify(state));
      await file.sync();
    }
    await rename(`${this.status}.new`, this.status);
    await flush(this.directory);
    this.state = state;
    console.log([state.id, state.phase, state.activity ?? state.error].filter(Boolean).join(' '));
  }

  /** Copies the installed installer, because dpkg replaces it. The unit starts the copy if it exists. */
  async copyInstaller(name: string): Promise<void> {
    await this.removeInstaller();
    const folder = join(this.directory, `${INSTALLER_COPY}.new`);
    await rm(folder, { recursive: true, force: true });
    await mkdir(folder);
    for (const file of Object.values(INSTALLER_FILES)) {
      await linkOrCopy(await realpath(join(updateFolder(name), file)), join(folder, file));
      await flush(join(folder, file));
    }
    // Fail before dpkg runs if the file system is mounted with `noexec`.
    await run(join(folder, INSTALLER_FILES.node), ['--version']);
    await flush(folder);
    await rename(folder, join(this.directory, INSTALLER_COPY));
    await flush(this.directory);
  }

  /** Deletes everything but the status. After a failure, it keeps the packages too, which may be the only copies. */
  async clear(): Promise<void> {
    await this.removeInstaller();
    for (const entry of await readdir(this.directory)) {
      if (entry === INSTALLER_STATUS_FILE || entry === 'lost+found') continue;
      if (this.state.phase === 'failed' && join(this.directory, entry) === this.packages) continue;
      await rm(join(this.directory, entry), { recursive: true, force: true });
    }
  }

  /** Renames the copy first, so that the unit never starts an incomplete one. */
  private async removeInstaller(): Promise<void> {
    const copy = join(this.directory, INSTALLER_COPY);
    await rm(`${copy}.old`, { recursive: true, force: true });
    if (existsSync(copy)) await rename(copy, `${copy}.old`);
    await rm(`${copy}.old`, { recursive: true, force: true });
  }
}
