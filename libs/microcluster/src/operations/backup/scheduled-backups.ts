/** Runs the backup schedule of each configured destination. */
import type { BeforeApplicationShutdown, OnApplicationBootstrap } from '@nestjs/common';
import type { BackupStatus } from '../../protocol/backup-status.js';
import type { ParsedBackups } from '../../settings/backup-settings.js';
import { BackupSchedule, type ScheduleDeps } from './backup-schedule.js';
import { destinationsOf, type DestinationDeps } from './destinations.js';

export interface ScheduledBackupsDeps extends Omit<ScheduleDeps, 'settings'>, DestinationDeps {
  /** `undefined` disables scheduled backups. */
  readonly settings: ParsedBackups | undefined;
}

/** Starts and stops with the application. A failing destination does not delay the other one. */
export class ScheduledBackups implements OnApplicationBootstrap, BeforeApplicationShutdown {
  private readonly closing = new AbortController();
  private readonly schedules: readonly BackupSchedule[];
  private running: readonly Promise<void>[] = [];

  constructor({ settings, ...deps }: ScheduledBackupsDeps) {
    this.schedules =
      settings === undefined
        ? []
        : destinationsOf(settings, deps).map(
            (destination) => new BackupSchedule(destination, { ...deps, settings }),
          );
  }

  /** One entry per destination. */
  get status(): BackupStatus[] {
    return this.schedules.map((schedule) => schedule.status);
  }

  onApplicationBootstrap(): void {
    this.running = this.schedules.map((schedule) => schedule.run(this.closing.signal));
  }

  /** Aborts the backups in progress, and removes what they have written. */
  async beforeApplicationShutdown(): Promise<void> {
    this.closing.abort(new Error('The daemon is shutting down'));
    await Promise.all(this.running);
  }
}
