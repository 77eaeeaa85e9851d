/** Takes the backups of one destination when they are due, and deletes the oldest ones. */
import { randomBytes } from 'node:crypto';
import type { Readable } from 'node:stream';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { BackgroundLoop } from '@microcluster/dqlite/internal/background-loop';
import { clearTimeout, currentDate, setTimeout } from '@microcluster/dqlite/internal/timers';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import { errorMessage } from '../../errors/causes.js';
import type { EventLogger } from '../../errors/log-events.js';
import type { BackupStatus } from '../../protocol/backup-status.js';
import type { ParsedBackups } from '../../settings/backup-settings.js';
import type { FeatureEvent } from '../events/cluster-events.js';
import {
  dueIn,
  expiredBackups,
  newestTime,
  scheduledName,
  type ScheduleSettings,
} from './decide-schedule.js';
import type { Destination } from './destinations.js';
import { ABANDONED_AFTER_MS, type BackupStorage, type Bytes } from './storage/backup-storage.js';

/** The longest delay before a failed backup is retried. */
const RETRY_DELAY_MS = 60_000;
/** How often a member checks whether its database has opened, so that a wrong setting shows soon after the start. */
const OPEN_POLL_MS = 2_000;
/** Longer waits are split, because timer delays are limited. */
const MAX_TIMER_MS = 24 * 3_600_000;
/** How long a member waits for the responsible one to take a due backup, at least. */
export const TAKEOVER_MS = 30 * 60_000;
const LIST_TIMEOUT_MS = 15 * 60_000;
/** An attempt must end before another member takes its upload for abandoned. */
const ATTEMPT_TIMEOUT_MS = ABANDONED_AFTER_MS / 2;
/** An event's message has a limit. */
const MAX_REASON_LENGTH = 1_000;

export interface ScheduleDeps {
  readonly settings: ScheduleSettings & Pick<ParsedBackups, 'recipients'>;
  /** Whether there is an open database to back up. */
  readonly isOpen: () => boolean;
  readonly take: (signal: AbortSignal) => Promise<Readable>;
  readonly publish: (event: FeatureEvent) => void;
  readonly logger: EventLogger;
  readonly now?: () => Date;
}

/** The listing is the only record of the schedule, so it continues across restarts and leader changes. */
export class BackupSchedule {
  private readonly retryMs: number;
  /** Random, so that the members do not all take over at the same time. */
  private readonly takeoverMs = TAKEOVER_MS * (1 + Math.random());
  /** When this member found that the current backup is due. */
  private dueSince: number | undefined;
  /** The time of the last backup that this member began and did not finish. */
  private unfinished: number | undefined;
  private location: string;
  private newest: number | undefined;
  private failure: string | undefined;
  private failures = 0;

  constructor(
    private readonly destination: Destination,
    private readonly deps: ScheduleDeps,
  ) {
    this.retryMs = Math.min(RETRY_DELAY_MS, deps.settings.intervalMs);
    this.location = destination.location;
  }

  get status(): BackupStatus {
    const { location, newest, failure, failures } = this;
    return {
      destination: this.destination.kind,
      location,
      failures,
      ...(newest !== undefined && { newest: new Date(newest) }),
      ...(failure !== undefined && { failure }),
    };
  }

  /** Resolves after `signal` has aborted and a backup in progress has been cleaned up. Never rejects. */
  run(signal: AbortSignal): Promise<void> {
    return new BackgroundLoop({
      round: async () => {
        if (!this.deps.isOpen()) return Math.min(OPEN_POLL_MS, this.retryMs);
        const attempt = (limited: AbortSignal) => this.takeIfDue(limited);
        const delayMs = await withTimeout('The backup', ATTEMPT_TIMEOUT_MS, signal, attempt);
        return Math.min(delayMs, MAX_TIMER_MS);
      },
      retryDelayMs: this.retryMs,
      onError: (error) => this.failed(error),
      ref: false,
    }).run(signal, 0);
  }

  /** @returns milliseconds until the next check */
  private async takeIfDue(signal: AbortSignal): Promise<number> {
    const { settings, logger } = this.deps;
    const encrypt = await this.encryption();
    const { storage, mark, names } = await withTimeout(
      'Listing the backups',
      LIST_TIMEOUT_MS,
      signal,
      (limited) => this.list(limited),
    );
    // Round down, because names have whole seconds.
    const now = Math.floor((this.deps.now?.() ?? currentDate()).getTime() / 1_000) * 1_000;
    const schedule = { ...settings, mark };
    this.newest = newestTime(names, now, mark);
    const left = dueIn(names, now, schedule);
    if (left > 0) {
      this.dueSince = undefined;
      if (this.newest !== this.unfinished) this.succeeded();
      return left;
    }
    this.dueSince ??= now;
    const isOverdue = now - this.dueSince >= this.takeoverMs;
    if (!isOverdue && !(await this.destination.isResponsible(signal))) return this.retryMs;

    // Add a tag. With the same name, one member's cleanup after a failure would delete another member's backup.
    const tag = this.destination.kind === 's3' ? randomBytes(3).toString('hex') : undefined;
    const name = scheduledName(new Date(now), mark, { isEncrypted: encrypt !== undefined, tag });
    this.unfinished = now;
    await storage.removeAbandoned(signal);
    await this.store(storage, name, encrypt, signal);
    this.newest = now;
    this.dueSince = undefined;
    // Delete only backups that were complete before this one began. Two members that take a backup at the same time
    // then never delete each other's.
    for (const expired of expiredBackups([...names, name], now, schedule)) {
      await storage.remove(expired, signal);
    }
    this.unfinished = undefined;
    logger.log({ event: 'backup-taken', file: `${storage.location}/${name}` });
    this.succeeded();
    return settings.intervalMs;
  }

  private async list(
    signal: AbortSignal,
  ): Promise<{ storage: BackupStorage; mark: string; names: string[] }> {
    const { storage, mark } = await this.destination.open(signal);
    this.location = storage.location;
    return { storage, mark, names: (await storage.list(signal)).map(({ name }) => name) };
  }

  private async encryption(): Promise<((bytes: Bytes) => Bytes) | undefined> {
    const { recipients } = this.deps.settings;
    if (recipients.length === 0) return undefined;
    return (await import('./age.js')).encryptionFor(recipients);
  }

  private async store(
    storage: BackupStorage,
    name: string,
    encrypt: ((bytes: Bytes) => Bytes) | undefined,
    signal: AbortSignal,
  ): Promise<void> {
    const backup = await this.deps.take(signal);
    // Ignore an error that occurs before the storage reads the stream. The storage still gets it when it does.
    backup.on('error', () => undefined);
    try {
      await storage.write(name, encrypt?.(backup) ?? backup, signal);
    } finally {
      backup.destroy();
    }
  }

  private succeeded(): void {
    if (this.failure === undefined) return;
    this.failure = undefined;
    this.announce('backup-recovered', `Scheduled backups to ${this.location} work again`);
  }

  private failed(error: unknown): void {
    const { kind, location } = this.destination;
    const field = kind === 'directory' ? { directory: location } : { url: location };
    this.deps.logger.error({ event: 'scheduled-backup-failed', ...field, error });
    const isFirst = this.failure === undefined;
    this.failure = errorMessage(error).slice(0, MAX_REASON_LENGTH);
    this.failures += 1;
    // Retries publish nothing, or they would displace all other events from the members' logs.
    if (isFirst) this.announce('backup-failed', `A scheduled backup failed: ${this.failure}`);
  }

  private announce(name: string, message: string): void {
    const data = { destination: this.destination.kind };
    this.deps.publish({ feature: 'backups', name, message, data });
  }
}

/** Rejects at the timeout even if `work` ignores its signal, as a call to a hanging file system does. */
async function withTimeout<T>(
  what: string,
  timeoutMs: number,
  signal: AbortSignal,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const timeout = new AbortController();
  const message = `${what} did not finish within ${timeoutMs / 60_000} minutes; check the storage and the network`;
  const timer = setTimeout(() => timeout.abort(new Error(message)), timeoutMs).unref();
  try {
    const result = work(anySignal(signal, timeout.signal));
    await untilAbort(result, timeout.signal);
    timeout.signal.throwIfAborted();
    return await result;
  } finally {
    clearTimeout(timer);
  }
}
