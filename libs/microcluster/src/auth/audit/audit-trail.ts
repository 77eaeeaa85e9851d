/** The audit log of a member that accepts credentials. An entry goes to the log, then to a file, then to the table. */
import { randomBytes } from 'node:crypto';
import { inRootContext } from '@microcluster/dqlite/internal/root-context';
import { clearTimeout, currentDate, setTimeout } from '@microcluster/dqlite/internal/timers';
import type { BeforeApplicationShutdown } from '@nestjs/common';
import type { AuditQuery } from '../../database/tables/audit-table.js';
import type { EventLogger } from '../../errors/log-events.js';
import type { AuditLog, AuditRecord } from '../../http/authorization/audit-log.js';
import type { AuditEntry, AuditPage } from '../../protocol/audit.js';
import { AttemptLimit, MAX_ATTEMPTS } from './attempt-limit.js';
import { idOf, pageOf, toEntry, type EntryFields } from './entries.js';
import type { EntryState, LocalEntries } from './local-entries.js';

/** The period of the limit on failed and denied attempts. */
const PERIOD_MS = 10 * 60_000;
const RETRY_MS = 5_000;
const BATCH_SIZE = 100;

export interface AuditTrailDeps {
  readonly local: LocalEntries;
  readonly member: () => string;
  /** Whether the table can be written at all. Call {@link AuditTrail.deliver} when that becomes true. */
  readonly isOpen: () => boolean;
  readonly store: (entries: readonly AuditEntry[]) => Promise<void>;
  /** Rejects without a quorum, after a short time. */
  readonly list: (query: AuditQuery) => Promise<AuditEntry[]>;
  readonly logger: Pick<EventLogger, 'log' | 'warn'>;
  readonly retryMs?: number;
}

export class AuditTrail implements AuditLog, BeforeApplicationShutdown {
  private readonly attempts = new AttemptLimit();
  private readonly processId = randomBytes(4).toString('hex');
  /** Only the first of consecutive failures is logged. */
  private readonly hasFailed = { read: false, store: false };
  private count = 0;
  private running = 0;
  private period: NodeJS.Timeout | undefined;
  private retry: NodeJS.Timeout | undefined;
  private isDelivering = false;
  private isClosed = false;

  constructor(private readonly deps: AuditTrailDeps) {}

  begin(record: AuditRecord): (result: AuditRecord) => Promise<void> {
    const started = this.stamp(record);
    // An attempt that may end up only being counted must cause no commit, but must still leave a trace after a crash.
    // Running attempts are not counted yet, so they have a limit of their own.
    const isHeld = this.running >= MAX_ATTEMPTS || this.attempts.isReachedBy(record.actor);
    this.running += 1;
    this.log('audit-started', started);
    void this.keep(started, isHeld ? 'held' : 'pending');
    return (result) => {
      const entry = toEntry(result, started);
      this.running -= 1;
      // A change that fails may have taken effect in part, so no limit keeps it out of the log.
      this.log('audit', entry);
      if (this.admit(entry, { mayOmit: isHeld })) return this.keep(entry, 'pending');
      this.deps.local.remove(entry.id);
      return this.deps.local.save();
    };
  }

  async record(record: AuditRecord): Promise<void> {
    const entry = this.stamp(record);
    if (this.admit(entry, { mayOmit: true })) await this.write(entry);
  }

  flush(): Promise<void> {
    return this.deps.local.save();
  }

  /** Causes no commit. */
  async read(query: AuditQuery): Promise<AuditPage> {
    const { local } = this.deps;
    // Take the local entries first. An entry can be stored while the table is read, and would then be in neither list.
    const unstored = local.in('pending', 'held');
    const stored = await this.deps.list({ ...query, limit: query.limit + 1 }).catch((error) => {
      if (!this.hasFailed.read) this.deps.logger.warn({ event: 'audit-read-failed', error });
    });
    this.hasFailed.read = stored === undefined;
    const entries = [...(stored ?? local.in('stored')), ...unstored];
    return { ...pageOf(entries, query), complete: stored !== undefined };
  }

  /** Stores the pending entries in the background. */
  deliver(): void {
    if (this.isDelivering || this.retry !== undefined) return;
    // Use the root context, because a request may have started this inside a transaction or with its own deadline.
    void inRootContext(() => this.storePending());
  }

  /** Runs while the daemon still holds the lock of the state directory. */
  async beforeApplicationShutdown(): Promise<void> {
    this.isClosed = true;
    clearTimeout(this.retry);
    this.endPeriod();
    await this.deps.local.save();
  }

  /** Counts a failed or denied attempt. Returns whether the entry is to be stored. */
  private admit(entry: AuditEntry, { mayOmit }: { mayOmit: boolean }): boolean {
    if (entry.outcome !== 'failed' && entry.outcome !== 'denied') return true;
    const actor = { name: entry.actor, kind: entry.kind };
    const isOmitted = mayOmit && this.attempts.isReachedBy(actor);
    this.attempts.count(actor, isOmitted ? entry.outcome : 'recorded');
    this.period ??= setTimeout(() => this.endPeriod(), PERIOD_MS).unref();
    return !isOmitted;
  }

  private endPeriod(): void {
    clearTimeout(this.period);
    this.period = undefined;
    for (const { actor, failed, denied } of this.attempts.reset()) {
      const summary = this.stamp({
        actor,
        action: 'audit.omit',
        outcome: denied > 0 ? 'denied' : 'failed',
        detail: `Further attempts without an entry: ${failed} failed, ${denied} denied`,
      });
      void this.write(summary);
    }
  }

  private write(entry: AuditEntry): Promise<void> {
    this.log('audit', entry);
    return this.keep(entry, 'pending');
  }

  private log(event: 'audit' | 'audit-started', entry: AuditEntry): void {
    const { time: _time, member: _member, ...fields } = entry;
    const present = Object.entries(fields).filter(([, value]) => value !== null);
    this.deps.logger.log({ event, ...Object.fromEntries(present) });
  }

  private keep(entry: AuditEntry, state: EntryState): Promise<void> {
    this.deps.local.put(entry, state);
    this.deliver();
    return this.deps.local.save();
  }

  private async storePending(): Promise<void> {
    const { local, logger, retryMs = RETRY_MS } = this.deps;
    this.isDelivering = true;
    try {
      while (!this.isClosed && this.deps.isOpen()) {
        const batch = local.in('pending').slice(0, BATCH_SIZE);
        if (batch.length === 0) return;
        await this.deps.store(batch);
        this.hasFailed.store = false;
        local.markStored(batch);
        if (!this.isClosed) void local.save();
      }
    } catch (error) {
      if (this.isClosed) return;
      if (!this.hasFailed.store) logger.warn({ event: 'audit-store-failed', error });
      this.hasFailed.store = true;
      this.retry = setTimeout(() => {
        this.retry = undefined;
        this.deliver();
      }, retryMs).unref();
    } finally {
      this.isDelivering = false;
    }
  }

  private stamp(fields: EntryFields): AuditEntry {
    const now = currentDate();
    this.count += 1;
    const id = idOf(now, this.count, this.processId);
    return toEntry(fields, { id, time: now.toISOString(), member: this.deps.member() });
  }
}
