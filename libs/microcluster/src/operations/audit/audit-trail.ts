/** The audit log of a member with a management server. An entry goes to the log, then to a file, then to the table. */
import { randomBytes } from 'node:crypto';
import { inRootContext } from '@microcluster/dqlite/internal/root-context';
import { clearTimeout, currentDate, setTimeout } from '@microcluster/dqlite/internal/timers';
import type { BeforeApplicationShutdown, LoggerService } from '@nestjs/common';
import type { AuditQuery } from '../../database/tables/audit-table.js';
import type { AuditLog, AuditRecord } from '../../http/authorization/audit-log.js';
import type { AuditEntry, AuditPage } from '../../protocol/audit.js';
import { AttemptLimit } from './attempt-limit.js';
import { idOf, pageOf, toEntry, type EntryFields } from './entries.js';
import type { LocalEntries } from './local-entries.js';

/** The period of the limit on failed and denied attempts. */
export const PERIOD_MS = 10 * 60_000;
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
  readonly logger: Pick<LoggerService, 'log' | 'warn'>;
  readonly retryMs?: number;
}

export class AuditTrail implements AuditLog, BeforeApplicationShutdown {
  private readonly attempts = new AttemptLimit();
  private readonly processId = randomBytes(4).toString('hex');
  private count = 0;
  private period: NodeJS.Timeout | undefined;
  private retry: NodeJS.Timeout | undefined;
  private isDelivering = false;
  private isFailing = false;
  private isClosed = false;

  constructor(private readonly deps: AuditTrailDeps) {}

  begin(record: AuditRecord): (result: AuditRecord) => Promise<void> {
    const started = this.stamp(record);
    // An attempt that may end up only being counted must cause no commit, but must still leave a trace after a crash.
    const isHeld = this.attempts.isReachedBy(record.actor);
    if (isHeld) {
      this.deps.local.put(started, 'held');
      void this.deps.local.save();
    } else {
      void this.write('audit-started', started);
    }
    return (result) => this.finish(toEntry(result, started), { mayOmit: isHeld });
  }

  record(record: AuditRecord): Promise<void> {
    return this.finish(this.stamp(record), { mayOmit: true });
  }

  /** Causes no commit. */
  async read(query: AuditQuery): Promise<AuditPage> {
    const { local } = this.deps;
    // An entry can be stored while the table is read, and would then be in neither list.
    const unstored = local.in('pending', 'held');
    const stored = await this.deps.list({ ...query, limit: query.limit + 1 }).catch((error) => {
      this.deps.logger.warn({ event: 'audit-read-failed', error });
    });
    const entries = [...(stored ?? local.in('stored')), ...unstored];
    return { ...pageOf(entries, query), complete: stored !== undefined };
  }

  /** Stores the pending entries in the background. */
  deliver(): void {
    if (this.isDelivering || this.retry !== undefined) return;
    // A request may have started this inside a transaction or with a deadline of its own.
    void inRootContext(() => this.storePending());
  }

  /** Runs while the daemon still holds the lock of the state directory. */
  async beforeApplicationShutdown(): Promise<void> {
    this.isClosed = true;
    clearTimeout(this.retry);
    this.endPeriod();
    await this.deps.local.save();
  }

  private async finish(entry: AuditEntry, { mayOmit }: { mayOmit: boolean }): Promise<void> {
    if (entry.outcome === 'failed' || entry.outcome === 'denied') {
      const actor = { name: entry.actor, kind: entry.kind };
      const isOmitted = mayOmit && this.attempts.isReachedBy(actor);
      this.attempts.count(actor, isOmitted ? entry.outcome : 'recorded');
      this.period ??= setTimeout(() => this.endPeriod(), PERIOD_MS).unref();
      if (isOmitted) {
        this.deps.local.remove(entry.id);
        return this.deps.local.save();
      }
    }
    return this.write('audit', entry);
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
      void this.write('audit', summary);
    }
  }

  private write(event: 'audit' | 'audit-started', entry: AuditEntry): Promise<void> {
    const { time: _time, member: _member, ...fields } = entry;
    const present = Object.entries(fields).filter(([, value]) => value !== null);
    this.deps.logger.log({ event, ...Object.fromEntries(present) });
    this.deps.local.put(entry, 'pending');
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
        this.isFailing = false;
        local.markStored(batch);
        if (!this.isClosed) void local.save();
      }
    } catch (error) {
      if (this.isClosed) return;
      if (!this.isFailing) logger.warn({ event: 'audit-store-failed', error });
      this.isFailing = true;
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
