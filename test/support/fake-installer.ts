/**
 * Plays the root installer for a daemon without systemd or dpkg: to install a release is to restart
 * `test/upgrades/application.mjs` with other variables. `test/package/update-*` has the tests with the real installer.
 */
import { generateKeyPairSync } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rename, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { UNFINISHED_PHASES } from '@microcluster/nest/internal/updates';
import { writeUpdateFile } from '../../libs/tools/src/update/write-update-file.js';
import { tryUpdates } from '../upgrades/releases.js';
import type { Daemon } from './daemon.js';
import { eventually } from './eventually.js';

const { privateKey, publicKey } = generateKeyPairSync('ed25519');
const POLL_MS = 50;

/** The variables with which a daemon runs each version. */
export type Releases = Record<string, Record<string, string>>;

/** Writes a signed file below `folder`, and returns its path. */
export async function updateFile(folder: string, version: string, notes = ''): Promise<string> {
  const cwd = await mkdtemp(join(folder, 'update-'));
  const [path, file] = [join(cwd, 'app.deb'), join(cwd, `app_${version}.update`)];
  await writeFile(path, Buffer.alloc(300_000, version));
  const packages = [{ architecture: 'amd64', path }];
  await writeUpdateFile({ file, name: 'app', version, notes, packages, keys: [privateKey] });
  return file;
}

export class FakeInstaller implements AsyncDisposable {
  /** The next check or installation fails with this error. */
  failsToCheck: string | undefined;
  failsToStart: string | undefined;
  /** While it is set, an installation stays in the phase `observing`. */
  holds = false;
  /** Every version that it has installed, including rollbacks. */
  readonly history: string[] = [];
  status;
  private previous = '';
  private isStopped = false;
  private running: Promise<void> | undefined;
  private readonly directory: string;

  constructor(
    private readonly daemon: Daemon,
    private readonly releases: Releases,
    public version: string,
  ) {
    this.directory = join(dirname(daemon.stateDir), `${daemon.name}-installer`);
  }

  /** Call it before the daemon's first start. */
  async prepare(): Promise<this> {
    await mkdir(this.directory, { recursive: true });
    await this.configure(this.version);
    this.running = this.run();
    return this;
  }

  /** What an operator does with apt. */
  async install(version: string): Promise<void> {
    if (this.daemon.isRunning()) await this.daemon.stop();
    await this.configure(version);
    this.history.push(version);
    this.daemon.spawn();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.isStopped = true;
    await this.running;
  }

  private async configure(version: string): Promise<void> {
    const { stateDir, nextEnvironment } = this.daemon;
    const file = join(this.directory, 'config.json');
    const keys = [`ed25519:${publicKey.export({ format: 'jwk' }).x}`];
    const folders = { state_directory: stateDir, installer_directory: this.directory };
    await writeFile(
      file,
      JSON.stringify({ name: 'app', version, architecture: 'amd64', keys, ...folders }),
    );
    for (const name of Object.keys(this.releases[this.version] ?? {})) delete nextEnvironment[name];
    Object.assign(nextEnvironment, this.releases[version], { MICROCLUSTER_UPDATE_CONFIG: file });
    this.version = version;
  }

  private async run(): Promise<void> {
    const file = join(this.daemon.stateDir, 'update-request.json');
    while (!this.isStopped) {
      await sleep(POLL_MS);
      if (!existsSync(file) || !this.daemon.isRunning()) continue;
      await this.act(JSON.parse(await readFile(file, 'utf8')));
    }
  }

  private async act({ id, action, dry_run }): Promise<void> {
    const { phase, standalone } = this.status ?? {};
    const isBusy = UNFINISHED_PHASES.has(phase);
    if (id !== this.status?.id) {
      if (!isBusy && (action === 'check' || action === 'standalone'))
        await this.check(id, action, dry_run);
    } else if (action === 'roll-back' && (isBusy || phase === 'checked')) await this.rollBack(null);
    else if (action === 'finish' && isBusy) await this.record({ phase: 'finished' });
    else if (phase === 'checked' && (action === 'install' || standalone)) await this.start();
    else if (phase === 'observing' && !this.holds)
      await this.record({ phase: standalone ? 'finished' : 'installed' });
  }

  private async check(id: string, action: string, isDryRun: boolean): Promise<void> {
    const empty = { version: null, activity: null, error: null, log: [], dry_run: null };
    await this.record({ id, phase: 'checking', standalone: action === 'standalone', ...empty });
    const archive = await readFile(join(this.daemon.stateDir, 'update.tar'), 'latin1');
    const version = /"version": "(.*?)"/.exec(archive)?.[1] ?? '';
    let [error, dry_run] = [this.failsToCheck, null];
    if (isDryRun && error === undefined) {
      const {
        out: stdout,
        err: stderr,
        code,
      } = await tryUpdates(this.daemon, {
        ...this.releases[version],
        MICROCLUSTER_TRY_UPDATES_JSON: '1',
      });
      if (code === 0) dry_run = JSON.parse(stdout.trim().split('\n').at(-1) ?? '');
      else error = `The dry run has failed: ${stderr.trim().split('\n').at(-1)}`;
    }
    await this.record({
      version,
      dry_run,
      phase: error ? 'refused' : 'checked',
      error: error ?? null,
    });
  }

  private async start(): Promise<void> {
    this.previous = this.version;
    await this.record({ phase: 'installing' });
    await this.install(this.status.version);
    await this.record({ phase: 'starting' });
    const passed = await this.passes(this.status.standalone ? 'livez' : 'rolloutz');
    const error = passed ? this.failsToStart : 'The daemon has exited';
    await (error === undefined ? this.record({ phase: 'observing' }) : this.rollBack(error));
  }

  private async rollBack(error: string | null): Promise<void> {
    if (this.status.phase !== 'checked') {
      const log = error === null ? [] : (await this.daemon.log(5)).split('\n');
      await this.record({ phase: 'rolling-back', error, log });
      await this.install(this.previous);
    }
    await this.record({ phase: 'rolled-back' });
  }

  /** @returns `false` if the daemon exits first */
  private passes(probe: string): Promise<boolean> {
    return eventually(`${this.daemon.name} to pass ${probe}`, 120_000, async () => {
      if (!this.daemon.isRunning() || this.isStopped) return false;
      const { status, error } = await this.daemon.request('GET', `/core/1.0/${probe}`);
      if (status !== 200) throw new Error(error);
      return true;
    });
  }

  private async record(change: object): Promise<void> {
    this.status = { ...this.status, ...change };
    const file = join(this.directory, 'status.json');
    await writeFile(`${file}.new`, JSON.stringify(this.status));
    await rename(`${file}.new`, file);
  }
}
