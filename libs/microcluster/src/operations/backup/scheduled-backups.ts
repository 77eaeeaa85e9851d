/** Takes this member's backups: on the schedule of each destination, on request, and before an operation. */
import { performance } from '@microcluster/dqlite/internal/timers';
import type { BeforeApplicationShutdown, OnApplicationBootstrap } from '@nestjs/common';
import { errorMessage } from '../../errors/causes.js';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import type { BackupStatus } from '../../protocol/backup-status.js';
import { BackupSchedule, type ScheduleDeps, type TakenBackup } from './backup-schedule.js';
import type { Destinations } from './destinations.js';
import { withTimeout } from './with-timeout.js';

/** How long a backup may delay a migration or a restore. */
export const BACKUP_BEFORE_TIMEOUT_MS = 30 * 60_000;
/** A migration that is retried within this time does not get another backup. */
const FRESH_MS = 60 * 60_000;

export interface ScheduledBackupsDeps extends ScheduleDeps {
  readonly destinations: Pick<Destinations, 'automatic' | 'directory' | 'bucket'>;
  /** While the cluster awaits a restore, a backup of its empty database could be mistaken for the one to restore. */
  readonly rebuild: { readonly awaitsRestore: boolean };
}

/** Neither field is set if automatic backups are off, or the cluster awaits a restore. */
export interface BackupBefore {
  readonly backup?: TakenBackup | undefined;
  readonly failure?: string;
}

/** Starts and stops with the application. A failing destination does not delay the others. */
export class ScheduledBackups implements OnApplicationBootstrap, BeforeApplicationShutdown {
  private readonly closing = new AbortController();
  private readonly automatic: BackupSchedule | undefined;
  private readonly directory: BackupSchedule | undefined;
  private readonly bucket: BackupSchedule;
  private readonly schedules: readonly BackupSchedule[];
  private running: readonly Promise<void>[] = [];
  private lastMigration:
    | (BackupBefore & { readonly schema: string; readonly at: number })
    | undefined;

  constructor(private readonly deps: ScheduledBackupsDeps) {
    const { destinations } = deps;
    const { automatic, directory } = destinations;
    this.automatic =
      automatic &&
      new BackupSchedule(() => automatic, { ...deps, settings: ofAutomatic(deps.settings) });
    this.directory = directory && new BackupSchedule(() => directory, deps);
    this.bucket = new BackupSchedule(({ s3 }) => s3 && destinations.bucket(s3), deps);
    this.schedules = [this.automatic, this.directory, this.bucket].filter((it) => it !== undefined);
  }

  /** One entry per destination. */
  get status(): BackupStatus[] {
    if (this.deps.rebuild.awaitsRestore) return [];
    return this.schedules.flatMap(({ status }) => status ?? []);
  }

  onApplicationBootstrap(): void {
    this.running = this.schedules.map((schedule) => schedule.run(this.closing.signal));
  }

  /** Aborts the backups in progress, and removes what they have written. */
  async beforeApplicationShutdown(): Promise<void> {
    this.closing.abort(new Error('The daemon is shutting down'));
    await Promise.all(this.running);
  }

  /** Makes each schedule follow the cluster's present settings. */
  restart(): void {
    for (const schedule of this.schedules) schedule.restart();
  }

  /** Call it before the member's state is wiped. */
  reset(): void {
    this.lastMigration = undefined;
    for (const schedule of this.schedules) schedule.reset();
  }

  /**
   * Takes a backup on this member and one in S3.
   *
   * @throws InvalidValueError if the member has no destination, or the cluster awaits a restore
   */
  async takeNow(signal: AbortSignal): Promise<{ backups: TakenBackup[]; failures: string[] }> {
    if (this.deps.rebuild.awaitsRestore) {
      throw new InvalidValueError(
        'The cluster awaits a restore, so it has no data to back up; restore a backup, or start empty',
      );
    }
    await this.deps.settings.effective(signal);
    const backups: TakenBackup[] = [];
    const failures: string[] = [];
    for (const schedule of [this.directory ?? this.automatic, this.bucket]) {
      try {
        const backup = await schedule?.take('manual', signal);
        if (backup !== undefined) backups.push(backup);
      } catch (error) {
        signal.throwIfAborted();
        failures.push(errorMessage(error));
      }
    }
    if (backups.length + failures.length > 0) return { backups, failures };
    throw new InvalidValueError(
      'This member has no place to store a backup, because its automatic backups are off; set an S3 destination, or download a backup instead',
    );
  }

  /** Takes an automatic backup before an operation. It reports a failure, which must not block the operation. */
  async takeBefore(
    reason: 'migration' | 'restore' | 'update',
    signal: AbortSignal,
  ): Promise<BackupBefore> {
    const { automatic } = this;
    if (automatic === undefined || this.deps.rebuild.awaitsRestore) return {};
    try {
      const take = (limited: AbortSignal) => automatic.take(reason, limited);
      return { backup: await withTimeout('The backup', BACKUP_BEFORE_TIMEOUT_MS, signal, take) };
    } catch (cause) {
      const failure = `No backup was taken before the ${reason}: ${errorMessage(cause)}`;
      if (!signal.aborted) automatic.reportSkipped(new Error(failure, { cause }));
      return { failure };
    }
  }

  /** Keeps one backup for each `schema`, however often its migration is attempted. Never rejects. */
  async beforeMigration(schema: string, signal: AbortSignal): Promise<void> {
    const previous = this.lastMigration?.schema === schema ? this.lastMigration : undefined;
    if (previous !== undefined && performance.now() - previous.at < FRESH_MS) return;
    const { backup } = await this.takeBefore('migration', signal);
    this.lastMigration = { schema, at: performance.now(), backup: backup ?? previous?.backup };
    if (backup === undefined || previous?.backup === undefined) return;
    await backup.storage.remove(previous.backup.file.name, signal).catch(() => undefined);
  }
}

function ofAutomatic(settings: ScheduleDeps['settings']): ScheduleDeps['settings'] {
  return {
    get lastKnown() {
      return settings.lastKnown.ofAutomatic ?? settings.lastKnown;
    },
    effective: (signal) => settings.effective(signal).then((it) => it.ofAutomatic ?? it),
  };
}
