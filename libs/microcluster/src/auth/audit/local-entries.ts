/** This member's recent audit entries, in memory and in `audit.json`. */
import { z } from 'zod';
import type { EventLogger } from '../../errors/log-events.js';
import { auditEntrySchema, type AuditEntry } from '../../protocol/audit.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { SerialQueue } from '../../async/serial-queue.js';
import { jsonFormat, StateFile } from '../../state/state-file.js';

/**
 * - `pending`: not yet known to be in the table.
 * - `stored`: in the table, and kept for reads without a quorum.
 * - `held`: becomes pending only if the process ends before the entry is replaced or removed.
 */
export type EntryState = 'pending' | 'stored' | 'held';

/** The limits apply to each outcome separately, so that failed attempts never displace a change. */
const MAX_STORED = 100;
export const MAX_UNSTORED = 1_000;

const file = new StateFile({
  entry: STATE_LAYOUT.auditLog,
  format: jsonFormat(z.array(z.object({ entry: auditEntrySchema, isStored: z.boolean() }))),
  onCorrupt: { action: 'delete' },
});

export class LocalEntries {
  /** By ID, in the order of their last change. */
  private readonly items = new Map<string, { readonly entry: AuditEntry; state: EntryState }>();
  private readonly writes = new SerialQueue();
  private hasChanged = false;

  constructor(
    private readonly directory: string,
    private readonly logger: Pick<EventLogger, 'warn' | 'error'>,
  ) {}

  async load(): Promise<void> {
    const saved = await file.read(this.directory, (error) => {
      this.logger.warn({ event: 'audit-file-unreadable', error });
    });
    for (const { entry, isStored } of saved ?? []) {
      this.items.set(entry.id, { entry, state: isStored ? 'stored' : 'pending' });
    }
  }

  /** The entries in these states, oldest first. */
  in(...states: EntryState[]): AuditEntry[] {
    return [...this.items.values()]
      .filter(({ state }) => states.includes(state))
      .map(({ entry }) => entry);
  }

  /** Adds the entry, or replaces the one with its ID. */
  put(entry: AuditEntry, state: EntryState): void {
    this.items.delete(entry.id);
    this.items.set(entry.id, { entry, state });
    this.hasChanged = true;
    for (const { id } of this.removeOldest(entry.outcome, MAX_UNSTORED, 'pending', 'held')) {
      this.logger.warn({ event: 'audit-entry-dropped', id });
    }
  }

  remove(id: string): void {
    if (this.items.delete(id)) this.hasChanged = true;
  }

  /** An entry that was replaced during the write stays pending. */
  markStored(entries: readonly AuditEntry[]): void {
    for (const entry of entries) {
      const item = this.items.get(entry.id);
      if (item?.entry === entry) item.state = 'stored';
      this.removeOldest(entry.outcome, MAX_STORED, 'stored');
    }
    this.hasChanged = true;
  }

  /** Resolves when all earlier changes are durable. Concurrent calls share a write. A failure is only logged. */
  save(): Promise<void> {
    return this.writes.run(async () => {
      if (!this.hasChanged) return;
      this.hasChanged = false;
      const saved = [...this.items.values()].map(({ entry, state }) => ({
        entry,
        isStored: state === 'stored',
      }));
      await file.write(this.directory, saved).catch((error: unknown) => {
        this.logger.error({ event: 'audit-file-failed', error });
      });
    });
  }

  private removeOldest(
    outcome: AuditEntry['outcome'],
    keep: number,
    ...states: EntryState[]
  ): AuditEntry[] {
    const oldest = this.in(...states)
      .filter((entry) => entry.outcome === outcome)
      .slice(0, -keep);
    for (const { id } of oldest) this.items.delete(id);
    return oldest;
  }
}
