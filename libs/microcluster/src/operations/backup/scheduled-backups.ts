/** Takes backups on this member's schedule, and deletes the oldest ones. */
import { randomBytes } from 'node:crypto';
import { readdir, rm } from 'node:fs/promises';
import path from 'node:path';
import type { Readable } from 'node:stream';
import { createDirectory, removeTemporaryFiles } from '@microcluster/dqlite/internal/atomic-file';
import { clearTimeout, currentDate, setTimeout } from '@microcluster/dqlite/internal/timers';
import type {
  BeforeApplicationShutdown,
  LoggerService,
  OnApplicationBootstrap,
} from '@nestjs/common';
import { z } from 'zod';
import { STATE_LAYOUT } from '../../state/layout.js';
import type { StateDirectory } from '../../state/state-directory.js';
import { StateFile, textFormat } from '../../state/state-file.js';
import { dueIn, scheduledName, expiredBackups, type ScheduleSettings } from './decide-schedule.js';
import { writeBackupFile } from './write-backup-file.js';

/** The longest delay before a failed backup is retried. */
const RETRY_DELAY_MS = 60_000;
/** A temporary file that has not been modified for this long is no longer being written. */
const ABANDONED_AFTER_MS = 24 * 3_600_000;
/** Longer waits are split, because timer delays are limited. */
const MAX_TIMER_MS = 24 * 3_600_000;

const markFile = new StateFile({
  entry: STATE_LAYOUT.backupMark,
  format: textFormat(
    z
      .string()
      .trim()
      .regex(/^[0-9a-f]{8}$/),
    '\n',
  ),
  onCorrupt: { action: 'ignore' },
});

type BackupSchedule = ScheduleSettings & { readonly directory: string };

export interface ScheduledBackupsDeps {
  /** `undefined` disables scheduled backups. */
  readonly settings: BackupSchedule | undefined;
  readonly state: Pick<StateDirectory, 'path'>;
  /** Whether there is an open database to back up. */
  readonly isOpen: () => boolean;
  readonly take: (signal: AbortSignal) => Promise<Readable>;
  readonly logger: LoggerService;
  readonly now?: () => Date;
}

/** Starts and stops with the application. */
export class ScheduledBackups implements OnApplicationBootstrap, BeforeApplicationShutdown {
  private readonly closing = new AbortController();
  private timer: NodeJS.Timeout | undefined;
  private running: Promise<void> = Promise.resolve();

  constructor(private readonly deps: ScheduledBackupsDeps) {}

  onApplicationBootstrap(): void {
    const { settings } = this.deps;
    if (settings !== undefined) this.wait(settings, 0);
  }

  /** Aborts a backup in progress and removes its temporary file. */
  async beforeApplicationShutdown(): Promise<void> {
    clearTimeout(this.timer);
    this.closing.abort(new Error('The daemon is shutting down'));
    await this.running;
  }

  private wait(settings: BackupSchedule, milliseconds: number): void {
    if (this.closing.signal.aborted) return;
    this.timer = setTimeout(
      () => {
        this.running = this.round(settings);
      },
      Math.min(milliseconds, MAX_TIMER_MS),
    ).unref();
  }

  private async round(settings: BackupSchedule): Promise<void> {
    const { logger } = this.deps;
    const retry = Math.min(RETRY_DELAY_MS, settings.intervalMs);
    try {
      this.wait(settings, this.deps.isOpen() ? await this.takeIfDue(settings) : retry);
    } catch (error) {
      if (this.closing.signal.aborted) return;
      logger.error({ event: 'scheduled-backup-failed', directory: settings.directory, error });
      this.wait(settings, retry);
    }
  }

  /** @returns milliseconds until the next backup is due */
  private async takeIfDue(settings: BackupSchedule): Promise<number> {
    const { take, logger } = this.deps;
    const { directory } = settings;
    const now = this.deps.now?.() ?? currentDate();
    await createDirectory(directory, 0o700);
    const schedule = { ...settings, mark: await loadOrCreateMark(this.deps.state.path) };
    const left = dueIn(await readdir(directory), now.getTime(), schedule);
    if (left > 0) return left;
    // Keep recent temporary files, because another member or an operator may be writing to the same directory.
    await removeTemporaryFiles(directory, ABANDONED_AFTER_MS);
    const file = path.join(directory, scheduledName(now, schedule.mark));
    await writeBackupFile(file, await take(this.closing.signal));
    // Delete old backups only after the new one is durable.
    for (const name of expiredBackups(await readdir(directory), now.getTime(), schedule)) {
      await rm(path.join(directory, name), { force: true });
    }
    logger.log({ event: 'backup-taken', file });
    return settings.intervalMs;
  }
}

/**
 * The ID in the names of this member's backups. It is wiped with the member's state, so a new cluster in the same state
 * directory never deletes the previous cluster's backups.
 */
async function loadOrCreateMark(stateDir: string): Promise<string> {
  const stored = await markFile.read(stateDir);
  if (stored !== undefined) return stored;
  const mark = randomBytes(4).toString('hex');
  await markFile.write(stateDir, mark);
  return mark;
}
