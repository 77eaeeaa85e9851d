/** Takes the backups of one destination when they are due, and reports its failures. */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { BackgroundLoop } from '@microcluster/dqlite/internal/background-loop';
import { alignedMs } from '@microcluster/dqlite/internal/timers';
import type { ClusterClock } from '../../cluster/clock/cluster-clock.js';
import { errorMessage } from '../../errors/causes.js';
import type { EventLogger } from '../../errors/log-events.js';
import type { BackupStatus } from '../../protocol/backup-status.js';
import type { BackupReason } from '../../protocol/cluster-backups.js';
import type { FeatureEvent } from '../events/cluster-events.js';
import { dueIn, newestTime, outdatedBackups } from './decide-schedule.js';
import type { Destination } from './destinations.js';
import type { EffectiveBackups } from './effective-settings.js';
import { ABANDONED_AFTER_MS, type StoredFile } from './storage/backup-storage.js';
import { removeEach, storeBackup, type Listing } from './store-backup.js';
import { withTimeout } from './with-timeout.js';

const MINUTE_MS = 60_000;
/** The longest delay before a failed round is repeated. */
const RETRY_DELAY_MS = MINUTE_MS;
/** The longest delay before a backup that keeps failing is taken again. */
const MAX_BACKOFF_MS = 6 * 60 * MINUTE_MS;
/** How often a member checks whether it may take backups, so that a wrong setting shows soon after the start. */
const POLL_MS = 2_000;
/** How long a member may take to notice that it has become a voter. */
const MAX_ROLE_POLL_MS = 10 * MINUTE_MS;
/** How long a member that has missed the notice of a change keeps its old schedule. */
const MAX_DELAY_MS = 60 * MINUTE_MS;
/** A shorter outage of the database is not reported as a failure of the backups. */
const TOLERATED_OUTAGE_ROUNDS = 10;
/** How long a member waits for the responsible one to take a due backup, at least. */
export const TAKEOVER_MS = 30 * MINUTE_MS;
const LIST_TIMEOUT_MS = 15 * MINUTE_MS;
/** An attempt must end before another member takes its upload for abandoned. */
const ATTEMPT_TIMEOUT_MS = ABANDONED_AFTER_MS / 2;
/** An event's message has a limit. */
const MAX_REASON_LENGTH = 1_000;

export interface ScheduleDeps {
  readonly settings: {
    readonly lastKnown: EffectiveBackups;
    effective(signal: AbortSignal): Promise<EffectiveBackups>;
  };
  /** Whether there is an open database to back up. */
  readonly isOpen: () => boolean;
  readonly publish: (event: FeatureEvent) => void;
  readonly logger: EventLogger;
  readonly clock: Pick<ClusterClock, 'now' | 'isObsolete'>;
}

/** A backup that was taken outside the schedule. */
export interface TakenBackup extends Listing {
  readonly file: StoredFile;
}

/** The listing is the only record of the schedule, so it continues across restarts and leader changes. */
export class BackupSchedule {
  private readonly loop: BackgroundLoop;
  private interruption = new AbortController();
  /** Random, so that the members do not all take over at the same time. */
  private readonly takeoverMs = TAKEOVER_MS * (1 + Math.random());
  /** When this member found that the current backup is due. */
  private dueSince: number | undefined;
  /** How often that backup has failed, and how long the next attempt must wait. */
  private backoff = { attempts: 0, leftMs: 0 };
  private outageRounds = 0;
  /** What this member last saw in the destination with the location `of`. */
  private seen:
    | { of: string; location: string; newest?: number | undefined; isOffSite: boolean }
    | undefined;
  /** A failure with `until` lasts until a backup is newer than that. Any other ends with a successful round. */
  private failure: { readonly message: string; readonly until?: number | undefined } | undefined;
  private failures = 0;

  /** @param destinationIn returns `undefined` while the settings have no such destination */
  constructor(
    private readonly destinationIn: (settings: EffectiveBackups) => Destination | undefined,
    private readonly deps: ScheduleDeps,
  ) {
    this.loop = new BackgroundLoop({ round: (signal) => this.round(signal), ref: false });
  }

  /** `undefined` without a destination. */
  get status(): BackupStatus | undefined {
    const { destination, failure, failures } = this;
    if (destination === undefined) return undefined;
    const seen = this.seen?.of === destination.location ? this.seen : undefined;
    return {
      destination: destination.kind,
      location: seen?.location ?? destination.location,
      failures,
      ...(seen?.newest !== undefined && { newest: new Date(seen.newest) }),
      ...(seen?.isOffSite === true && { off_site: true }),
      ...(failure !== undefined && { failure: failure.message }),
    };
  }

  /** Resolves after `signal` has aborted and a backup in progress has been cleaned up. Never rejects. */
  run(signal: AbortSignal): Promise<void> {
    return this.loop.run(signal, 0);
  }

  /** Aborts the scheduled backup in progress, and starts a new round, because the settings have changed. */
  restart(): void {
    void this.loop.pause().then((resume) => {
      this.backoff = { attempts: 0, leftMs: 0 };
      return resume();
    });
  }

  /** Aborts every backup in progress, and forgets the destination's state, because the member leaves its cluster. */
  reset(): void {
    this.interruption.abort(new Error('The member is being reset'));
    this.interruption = new AbortController();
    this.seen = this.failure = this.dueSince = undefined;
    this.restart();
  }

  /**
   * Takes a backup outside the schedule, with the last known settings.
   *
   * @returns `undefined` without a destination
   */
  async take(reason: BackupReason, signal: AbortSignal): Promise<TakenBackup | undefined> {
    const { destination } = this;
    if (destination === undefined) return undefined;
    const combined = anySignal(signal, this.interruption.signal);
    return withTimeout('The backup', ATTEMPT_TIMEOUT_MS, combined, async (limited) => {
      const listing = await this.list(destination, limited);
      return {
        ...listing,
        file: await this.store(listing, reason, this.deps.settings.lastKnown, limited),
      };
    });
  }

  /** Reports a failure until the next backup. */
  reportSkipped(error: unknown): void {
    this.failed(error, this.now());
  }

  private get destination(): Destination | undefined {
    return this.destinationIn(this.deps.settings.lastKnown);
  }

  private get retryMs(): number {
    return Math.min(RETRY_DELAY_MS, this.deps.settings.lastKnown.intervalMs);
  }

  /** @returns milliseconds until the next round */
  private async round(signal: AbortSignal): Promise<number> {
    if (!this.deps.isOpen()) return alignedMs(Math.min(POLL_MS, this.retryMs));
    try {
      const settings = await this.readSettings(signal);
      if (settings === undefined) return this.retryMs;
      const destination = this.destinationIn(settings);
      if (destination === undefined) {
        this.seen = this.failure = this.dueSince = undefined;
        return MAX_DELAY_MS;
      }
      const attempt = (limited: AbortSignal) => this.takeIfDue(destination, settings, limited);
      const delayMs = await withTimeout('The backup', ATTEMPT_TIMEOUT_MS, signal, attempt);
      return Math.min(delayMs, MAX_DELAY_MS);
    } catch (error) {
      if (!signal.aborted) this.failed(error);
      return this.retryMs;
    }
  }

  /** @returns `undefined` during a short outage */
  private async readSettings(signal: AbortSignal): Promise<EffectiveBackups | undefined> {
    try {
      const settings = await this.deps.settings.effective(signal);
      this.outageRounds = 0;
      return settings;
    } catch (error) {
      this.outageRounds += 1;
      if (this.outageRounds > TOLERATED_OUTAGE_ROUNDS) throw error;
      return undefined;
    }
  }

  private async takeIfDue(
    destination: Destination,
    settings: EffectiveBackups,
    signal: AbortSignal,
  ): Promise<number> {
    const listing = await this.list(destination, signal);
    const now = this.now();
    const schedule = { ...settings, mark: listing.mark };
    const left = dueIn(listing.names, now, schedule);
    if (left > 0) {
      this.dueSince = undefined;
      this.backoff = { attempts: 0, leftMs: 0 };
      this.succeeded();
      return left;
    }
    this.dueSince ??= now;
    const waitedMs = now - this.dueSince;
    const isResponsible = await destination.isResponsible(signal);
    if (!isResponsible && destination.kind === 'automatic') {
      const outdated = outdatedBackups(
        listing.names,
        (it) => this.deps.clock.isObsolete(it),
        schedule,
      );
      const error = await removeEach(listing.storage, outdated, signal);
      if (error !== undefined) throw error;
      // No newer backup will end the report of a skipped one.
      if (now - (this.failure?.until ?? 0) >= settings.intervalMs) this.recovered();
      return Math.min(Math.max(waitedMs, POLL_MS), MAX_ROLE_POLL_MS);
    }
    if (!isResponsible && waitedMs < this.takeoverMs) {
      // The listing works, and only a failed backup has a backoff.
      if (this.backoff.attempts === 0) this.succeeded();
      return this.retryMs;
    }
    // Keep listing during the backoff, to notice a backup of another member.
    this.backoff.leftMs -= this.retryMs;
    if (this.backoff.leftMs > 0) return this.retryMs;
    const { attempts } = this.backoff;
    const firstMs = isResponsible ? this.retryMs : this.takeoverMs;
    const leftMs = Math.min(firstMs * 2 ** attempts, settings.intervalMs, MAX_BACKOFF_MS);
    this.backoff = { attempts: attempts + 1, leftMs };
    const { name } = await this.store(listing, 'scheduled', settings, signal);
    this.dueSince = undefined;
    this.backoff = { attempts: 0, leftMs: 0 };
    return dueIn([name], this.now(), schedule);
  }

  private async list(destination: Destination, signal: AbortSignal): Promise<Listing> {
    return withTimeout('Listing the backups', LIST_TIMEOUT_MS, signal, async (limited) => {
      const opened = await destination.open(limited);
      const { storage, mark, isOffSite = false } = opened;
      const isKnown = this.seen?.of === destination.location;
      const seen = { of: destination.location, location: storage.location, isOffSite };
      if (!isKnown) this.seen = seen;
      const names = (await storage.list(limited)).map(({ name }) => name);
      this.seen = { ...seen, newest: newestTime(names, this.now(), mark) };
      return { ...opened, destination, names };
    });
  }

  private async store(
    listing: Listing,
    reason: BackupReason,
    settings: EffectiveBackups,
    signal: AbortSignal,
  ): Promise<StoredFile> {
    const now = this.now();
    const request = { reason, now, settings };
    const { file, deletionError } = await storeBackup(listing, request, this.deps.logger, signal);
    if (this.seen !== undefined) this.seen.newest = newestTime([file.name], now, listing.mark);
    if (deletionError === undefined) this.recovered();
    else this.failed(deletionError, now);
    return file;
  }

  private now(): number {
    return this.deps.clock.now().getTime();
  }

  /** Ends the failure after a round that has stored nothing, unless it must last until a newer backup. */
  private succeeded(): void {
    const until = this.failure?.until;
    if (until === undefined || (this.seen?.newest ?? 0) > until) this.recovered();
  }

  private recovered(): void {
    if (this.failure === undefined) return;
    this.failure = undefined;
    this.announce('backup-recovered', `Scheduled backups to ${this.status?.location} work again`);
  }

  private failed(error: unknown, until?: number): void {
    const { kind, location } = this.destination ?? {};
    if (location === undefined) return;
    const field = kind === 's3' ? { url: location } : { directory: location };
    this.deps.logger.error({ event: 'scheduled-backup-failed', ...field, error });
    const isFirst = this.failure === undefined;
    const message = errorMessage(error).slice(0, MAX_REASON_LENGTH);
    this.failure = { message, until };
    this.failures += 1;
    // Retries publish nothing, or they would displace all other events from the members' logs.
    if (isFirst) this.announce('backup-failed', `A scheduled backup failed: ${message}`);
  }

  private announce(name: string, message: string): void {
    const data = { destination: this.destination?.kind ?? '' };
    this.deps.publish({ feature: 'backups', name, message, data });
  }
}
