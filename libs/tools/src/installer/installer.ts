/**
 * Takes one upload through the phases of `InstallerStatus`. Each phase is saved before its work begins, and that work
 * can be repeated, so an installer that starts in any phase continues from there.
 */
import { createWriteStream, existsSync } from 'node:fs';
import { mkdir, open, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { setTimeout } from 'node:timers/promises';
import {
  isNewerVersion,
  notNewer,
  readRange,
  UNFINISHED_PHASES,
  updateConfigSchema,
  verifyUpdateFile,
  type InstallerPhase,
  type InstallerRequest,
  type UpdateConfig,
} from '@microcluster/nest/internal/updates';
import type { DaemonFiles } from './daemon-files.js';
import { dryRun, removeDryRunUnit } from './dry-run.js';
import { Judge, MAX_EXITS } from './judge.js';
import {
  installedPackage,
  isDpkgIdle,
  packageIn,
  requireRoom,
  simulateInstallation,
  tryInstall,
} from './packages.js';
import { INSTALLER_FILES, updateFolder } from './paths.js';
import { flush, InstallerError } from './programs.js';
import { repack } from './repack.js';
import type { Service } from './service.js';
import { EMPTY_STATE, type State, type Workspace } from './workspace.js';

const POLL_MS = 1_000;
const INSTALLED_POLL_MS = 2_000;
/** How long the previous release must stay up to show that it accepts the database's schema. */
const SCHEMA_ACCEPTED_MS = 5_000;
/** A rollback that gives up leaves a broken release, so it waits longer for dpkg's lock. */
const ROLLBACK_LOCK_SECONDS = 3_600;
const MAX_MIGRATION_SECONDS = 6 * 3_600;
const MAX_ENDED_IDS = 100;
const MAX_TEXT_LENGTH = 2_000;

export interface InstallerDeps {
  readonly config: Pick<UpdateConfig, 'name' | 'state_directory'>;
  readonly seconds: Readonly<Record<'ready' | 'stable' | 'lock' | 'dryRun', number>>;
  readonly daemon: DaemonFiles;
  readonly service: Service;
  readonly workspace: Workspace;
}

/** The daemon has asked for a rollback. */
class Canceled extends Error {}

class InstalledByHand extends Error {
  constructor(version: string) {
    super(`Version ${version} was installed by hand during the update, and stays installed`);
  }
}

export class Installer {
  constructor(private readonly deps: InstallerDeps) {}

  private get state(): State {
    return this.deps.workspace.state;
  }

  /** In a waiting upgrade, the members after this one start only once it has stayed up. */
  private get mayHaveMigrated(): boolean {
    const { irreversible, waiting, phase } = this.state;
    return irreversible || (waiting && phase === 'installed');
  }

  /** The configuration of the release that is installed now. */
  private get configFile(): string {
    return join(updateFolder(this.deps.config.name), INSTALLER_FILES.config);
  }

  /** Returns when nothing is left to do. After an installation, the next request is for the new release's installer. */
  async run(): Promise<void> {
    if (this.state.phase === 'checking')
      await this.end('refused', { error: 'The check was interrupted. Upload the file again' });
    if (this.state.ended.includes(this.state.id)) await this.clear();
    while (!UNFINISHED_PHASES.has(this.state.phase)) if (!(await this.takeRequest())) return;

    try {
      if (this.state.phase === 'installing') await this.install();
      if (this.state.phase !== 'rolling-back') await this.watch();
    } catch (error) {
      if (this.state.step === 'prepare') return this.end('rolled-back', failureOf(error));
      // Never replace the operator's choice, even if it does not start.
      const irreversible = this.mayHaveMigrated && !(error instanceof InstalledByHand);
      const change = { phase: 'rolling-back', activity: null, irreversible } as const;
      await this.save({ ...change, ...failureOf(error) }).catch(async (cause: unknown) => {
        // The disk may stay full for a long time, and dpkg may have stopped the service.
        await this.deps.service.start();
        throw cause;
      });
    }
    await (this.state.phase === 'rolling-back' ? this.rollBack() : this.end('finished'));
  }

  /** @returns whether the request has changed anything */
  private async takeRequest(): Promise<boolean> {
    const { id, phase, standalone, ended } = this.state;
    const request = await this.deps.daemon.request();
    const action = request?.id === id ? request.action : undefined;
    if (action === 'roll-back' && (phase === 'checked' || phase === 'refused')) {
      await this.end('rolled-back', { error: null, log: [] });
    } else if (phase === 'checked' && standalone) {
      await this.save({ phase: 'installing' });
    } else if (request === undefined || ended.includes(request.id)) {
      return false;
    } else if (phase === 'checked' && action === 'install') {
      const migration_seconds = Math.min(request.migration_seconds ?? 0, MAX_MIGRATION_SECONDS);
      await this.save({
        phase: 'installing',
        migration_seconds,
        irreversible: !!request.irreversible,
        waiting: !!request.waiting,
      });
    } else if (request.id !== id && ['check', 'standalone'].includes(request.action)) {
      const start = { id: request.id, standalone: request.action === 'standalone', ended };
      await this.save({
        ...EMPTY_STATE,
        ...start,
        phase: 'checking',
        activity: 'Verifying the file',
      });
      await this.check(request).catch((error: unknown) =>
        this.end(error instanceof Canceled ? 'rolled-back' : 'refused', failureOf(error)),
      );
    } else {
      return false;
    }
    return true;
  }

  private async check({ digest, dry_run }: InstallerRequest): Promise<void> {
    const { config, seconds, workspace } = this.deps;
    await this.clear();
    const previous = (await installedPackage(config.name)).version;
    const version = await this.extractVerified(digest, previous);
    await this.save({ version, previous, activity: 'Simulating the installation' });
    await this.requireInstallable();
    if (dry_run) {
      await this.save({ activity: 'Trying the migrations on a copy of the data' });
      const report = await dryRun(config.name, workspace, seconds.dryRun, () =>
        this.throwIfCanceled(),
      );
      await this.save({ dry_run: report });
    }
    await this.save({ phase: 'checked', activity: null });
  }

  /** Verifies a copy, because the daemon can change the original at any time. @returns the package's version */
  private async extractVerified(digest: string | undefined, installed: string): Promise<string> {
    const { daemon, workspace } = this.deps;
    const copy = join(workspace.packages, 'update.tar');
    await mkdir(workspace.packages, { mode: 0o700 });
    await daemon.copyUpdate(copy, async (bytes) =>
      requireRoom({ ...(await this.reserve()), [workspace.directory]: 2 * bytes }),
    );
    const config = updateConfigSchema.parse(JSON.parse(await readFile(this.configFile, 'utf8')));
    await using file = await open(copy);
    await rm(copy);
    const update = await verifyUpdateFile(file, config);
    const { version } = update.manifest;
    if (update.digest !== digest)
      throw new InstallerError('The update file is not the one that was uploaded. Upload it again');
    if (!(await isNewerVersion(version, installed))) throw notNewer(version, installed);
    await pipeline(readRange(file, update.package), createWriteStream(workspace.next));
    await flush(workspace.next, workspace.packages, workspace.directory);
    const found = await packageIn(workspace.next);
    const actual = `${found.name} ${found.version} for ${found.architecture}`;
    const expected = `${config.name} ${version} for ${config.architecture}`;
    if (actual === expected) return version;
    throw new InstallerError(
      `The update file contains ${actual} instead of ${expected}. Ask the vendor for a correct file`,
    );
  }

  private async requireInstallable(): Promise<void> {
    const { config, seconds, workspace } = this.deps;
    const [old, next] = [await installedPackage(config.name), await packageIn(workspace.next)];
    if (old.version !== this.state.previous) {
      throw new InstallerError(
        `Version ${old.version} was installed by hand after the check. Upload the file again`,
      );
    }
    await requireRoom({
      ...(await this.reserve()),
      // Repacking needs the files, dpkg-deb's temporary archive, and the package. The dry run needs the new files.
      [workspace.directory]: Math.max(3 * old.installedBytes, next.installedBytes),
      '/usr': next.installedBytes,
    });
    await simulateInstallation(config.name, workspace.next).catch(async () => {
      // Dependencies can be broken while another installation is in progress.
      await this.retryWhileLocked(seconds.lock, isDpkgIdle);
      await simulateInstallation(config.name, workspace.next);
    });
  }

  /** The space that the daemon keeps free for its database, as an entry for {@link requireRoom}. */
  private async reserve(): Promise<Record<string, number>> {
    const bytes = (await this.deps.daemon.request())?.reserve_bytes;
    return bytes ? { [this.deps.config.state_directory]: bytes } : {};
  }

  private async install(): Promise<void> {
    const { config, seconds, workspace } = this.deps;
    const { version, previous, step } = this.state;
    if (step === 'prepare') {
      await this.save({ activity: `Keeping a copy of version ${previous}` });
      await this.requireInstallable();
      await repack(config.name, workspace.previous, workspace.next);
      await workspace.copyInstaller(config.name);
    }
    await this.save({ step: 'install', activity: `Installing version ${version}` });
    await this.ensureInstalled(version, workspace.next, seconds.lock);
    await this.throwIfCanceled();
    await this.save({ phase: 'starting', step: 'start', activity: 'Starting the service' });
  }

  /** Returns when the release is to be kept. @throws if it is to be rolled back */
  private async watch(): Promise<void> {
    const { config, seconds, service, workspace } = this.deps;
    const { version, phase, standalone, migration_seconds } = this.state;
    const ready = seconds.ready + migration_seconds;
    const limits = { readyMs: ready * 1_000, stableMs: seconds.stable * 1_000 };
    const judge = new Judge(phase === 'installed' ? phase : 'starting', limits);
    const probe = standalone ? 'livez' : 'rolloutz';
    if (phase !== 'installed') await service.start();
    let invocation: string | undefined;
    while ((await this.requestedAction()) !== 'finish') {
      await this.throwIfCanceled();
      const failed = judge.needsProbe
        ? await service.failedChecks(workspace.node, config.state_directory, probe)
        : undefined;
      const observation = await service.observe();
      if (observation.invocation !== invocation) {
        const installed = (await installedPackage(config.name)).version;
        if (installed !== version) throw new InstalledByHand(installed);
        invocation = observation.invocation;
      }
      const verdict = judge.advance(performance.now(), observation, failed);
      const checks = judge.failed.map(({ name, reason }) => `${name}: ${reason}`).join('; ');
      if (verdict !== 'undecided') {
        const timeout = `has not passed ${probe} within ${ready} s (${checks})`;
        const cause = verdict === 'exited' ? await service.describeExit() : timeout;
        throw new InstallerError(`Version ${version} ${cause}`, await service.log());
      }
      const isInstalled = judge.phase === 'installed';
      // The daemon of a release without keys cannot ask to finish.
      if (isInstalled && (standalone || !existsSync(this.configFile))) return;
      let activity = `Waiting for the release to stay up for ${seconds.stable} s`;
      if (judge.needsProbe) activity = `Waiting for ${probe}${checks && ` (${checks})`}`;
      await this.save({ phase: judge.phase, activity: isInstalled ? null : bounded(activity) });
      await setTimeout(isInstalled ? INSTALLED_POLL_MS : POLL_MS);
    }
  }

  private async rollBack(): Promise<void> {
    const { service, workspace } = this.deps;
    const { version, previous, irreversible, step, error, log } = this.state;
    const fail = (text: string, lines: string[]): Promise<void> =>
      this.end('failed', { error: bounded(error ? `${error}. ${text}` : text), log: lines });
    try {
      if (step !== 'reinstall') {
        await this.save({ activity: `Returning to version ${previous}` });
        await this.ensureInstalled(previous, workspace.previous, ROLLBACK_LOCK_SECONDS);
        await service.start();
        const mayHaveMigrated = irreversible && step === 'start';
        const exits = await this.keepsExiting(mayHaveMigrated ? SCHEMA_ACCEPTED_MS : 0);
        if (!exits) return await this.end('rolled-back');
        if (!mayHaveMigrated) {
          const text = `Version ${previous} was installed again, but does not start`;
          return await fail(text, await service.log());
        }
      }
      await this.save({ step: 'reinstall', activity: `Installing version ${version} again` });
      await this.ensureInstalled(version, workspace.next, ROLLBACK_LOCK_SECONDS);
      await service.start();
      await fail(
        `Version ${previous} does not start either. The migrations may have run, so version ${version} was installed again`,
        log,
      );
    } catch (cause) {
      const failure = failureOf(cause);
      if (cause instanceof InstalledByHand) return this.end('failed', failure);
      // dpkg may have stopped the service before it failed.
      await service.start().catch(() => {});
      const text = `The rollback has failed: ${failure.error}. The previous package is ${workspace.previous}`;
      await fail(text, [...log, ...failure.log]);
    }
  }

  /** Waits until the service has been active for `activeMs`, keeps exiting, or is late. */
  private async keepsExiting(activeMs: number): Promise<boolean> {
    const deadline = performance.now() + this.deps.seconds.ready * 1_000;
    let [exits, activeSince] = [0, Infinity];
    while (exits < MAX_EXITS && performance.now() < deadline) {
      const [observation, now] = [await this.deps.service.observe(), performance.now()];
      exits += observation.exits;
      activeSince =
        observation.isActive && !observation.exits ? Math.min(activeSince, now) : Infinity;
      if (now - activeSince >= activeMs) break;
      await setTimeout(POLL_MS);
    }
    return exits >= MAX_EXITS;
  }

  /** Does not start the service. It never replaces a version that is not part of this update. */
  private ensureInstalled(version: string | null, file: string, seconds: number): Promise<void> {
    const { config, service } = this.deps;
    return this.retryWhileLocked(seconds, async () => {
      const installed = await installedPackage(config.name);
      if (installed.version === version && installed.isComplete) return true;
      if (![this.state.previous, this.state.version].includes(installed.version))
        throw new InstalledByHand(installed.version);
      if (!(await tryInstall(file))) return false;
      // dpkg skips `prerm` after an interrupted installation, and a socket unit can start the service at any time.
      await service.restartIfRunning();
      return true;
    });
  }

  /**
   * The wait ends with a cancellation, when the other member returns, or when there is no daemon to keep running.
   *
   * @returns its duration in milliseconds
   */
  private async waitWhileHeld(): Promise<number> {
    const { daemon, service } = this.deps;
    const began = performance.now();
    while ((await daemon.request())?.hold === true && (await service.observe()).isActive) {
      await this.save({ activity: 'Waiting for another member to respond' });
      await setTimeout(POLL_MS);
    }
    return performance.now() - began;
  }

  /** @param attempt returns false if another program holds dpkg's lock */
  private async retryWhileLocked(seconds: number, attempt: () => Promise<boolean>): Promise<void> {
    let deadline = performance.now() + seconds * 1_000;
    const { activity, phase } = this.state;
    for (;;) {
      if (phase === 'installing') deadline += await this.waitWhileHeld();
      if (phase !== 'rolling-back') await this.throwIfCanceled();
      if (await attempt()) return this.save({ activity });
      if (performance.now() > deadline) {
        throw new InstallerError(
          `Another program has held dpkg's lock for ${seconds} s. Wait until it has finished, and upload the file again`,
        );
      }
      await this.save({ activity: "Waiting for another program to release dpkg's lock" });
      await setTimeout(POLL_MS);
    }
  }

  private async requestedAction(): Promise<InstallerRequest['action'] | undefined> {
    const request = await this.deps.daemon.request();
    return request?.id === this.state.id ? request.action : undefined;
  }

  private async throwIfCanceled(): Promise<void> {
    if ((await this.requestedAction()) === 'roll-back') throw new Canceled();
  }

  private async end(phase: InstallerPhase, change: Partial<State> = {}): Promise<void> {
    // If no rollback needs the files, delete them first, because the disk may be too full for the status.
    if (this.state.step === 'prepare') await this.clear();
    const ended = [...new Set([...this.state.ended, this.state.id])].slice(-MAX_ENDED_IDS);
    await this.save({ phase, activity: null, ended, ...change });
    await this.clear();
  }

  private async clear(): Promise<void> {
    await removeDryRunUnit(this.deps.config.name);
    await this.deps.workspace.clear();
  }

  private save(change: Partial<State>): Promise<void> {
    return this.deps.workspace.save(change);
  }
}

function failureOf(error: unknown): Pick<State, 'error' | 'log'> {
  if (error instanceof Canceled) return { error: null, log: [] };
  const message = error instanceof Error ? error.message : String(error);
  return { error: bounded(message), log: error instanceof InstallerError ? error.log : [] };
}

function bounded(text: string): string {
  return text.slice(0, MAX_TEXT_LENGTH).replace(/\.$/, '');
}
