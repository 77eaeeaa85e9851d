/** This member's recent audit entries, in memory and in `audit.json`. */
import { SerialQueue } from '../../async/serial-queue.js';
import type { EventLogger } from '../../errors/log-events.js';
import type { AuditEntry } from '../../protocol/audit.js';
import { AuditFile, type EntryChange } from './audit-file.js';

/**
 * - `pending`: not yet known to be in the table.
 * - `stored`: in the table, and kept for reads without a quorum.
 * - `held`: becomes pending only if the process ends before the entry is replaced or removed.
 */
export type EntryState = 'pending' | 'stored' | 'held';

/** The limits apply to each outcome separately, so that failed attempts never displace a change. */
const MAX_STORED = 100;
export const MAX_UNSTORED = 1_000;

export class LocalEntries {
  /** By ID, in the order of their last change. */
  private readonly items = new Map<string, { readonly entry: AuditEntry; state: EntryState }>();
  private readonly writes = new SerialQueue();
  private readonly file: AuditFile;
  private unsaved: EntryChange[] = [];

  constructor(
    directory: string,
    private readonly logger: Pick<EventLogger, 'warn' | 'error'>,
  ) {
    this.file = new AuditFile(directory);
  }

  async load(): Promise<void> {
    const changes = await this.file.read((error) => {
      this.logger.warn({ event: 'audit-file-unreadable', error });
    });
    for (const change of changes) this.apply(change);
  }

  /** The entries in these states, oldest first. */
  in(...states: EntryState[]): AuditEntry[] {
    return [...this.items.values()]
      .filter(({ state }) => states.includes(state))
      .map(({ entry }) => entry);
  }

  /** Adds the entry, or replaces the one with its ID. */
  put(entry: AuditEntry, state: EntryState): void {
    this.change({ entry, isStored: state === 'stored' }, state);
    for (const id of this.removeOldest(entry.outcome, MAX_UNSTORED, 'pending', 'held')) {
      this.logger.warn({ event: 'audit-entry-dropped', id });
    }
  }

  remove(id: string): void {
    if (this.items.has(id)) this.change({ removed: id });
  }

  /** An entry that was replaced during the write stays pending. */
  markStored(entries: readonly AuditEntry[]): void {
    for (const entry of entries) {
      if (this.items.get(entry.id)?.entry === entry) this.change({ stored: entry.id });
      this.removeOldest(entry.outcome, MAX_STORED, 'stored');
    }
  }

  /** Resolves when all earlier changes are durable. Concurrent calls share a write. A failure is only logged. */
  save(): Promise<void> {
    const { file } = this;
    return this.writes.run(async () => {
      const changes = this.unsaved;
      if (changes.length === 0) return;
      this.unsaved = [];
      try {
        await (file.hasRoom ? file.append(changes) : file.replace(this.contents()));
      } catch (error) {
        this.logger.error({ event: 'audit-file-failed', error });
      }
    });
  }

  private contents(): EntryChange[] {
    return [...this.items.values()].map(({ entry, state }) => ({
      entry,
      isStored: state === 'stored',
    }));
  }

  private change(change: EntryChange, state?: EntryState): void {
    this.apply(change, state);
    this.unsaved.push(change);
  }

  private apply(change: EntryChange, unstored: EntryState = 'pending'): void {
    if ('removed' in change) this.items.delete(change.removed);
    else if ('stored' in change) {
      const item = this.items.get(change.stored);
      if (item !== undefined) item.state = 'stored';
    } else {
      const { entry, isStored } = change;
      this.items.delete(entry.id);
      this.items.set(entry.id, { entry, state: isStored ? 'stored' : unstored });
    }
  }

  /** @returns the IDs of the removed entries */
  private removeOldest(
    outcome: AuditEntry['outcome'],
    keep: number,
    ...states: EntryState[]
  ): string[] {
    const oldest = this.in(...states)
      .filter((entry) => entry.outcome === outcome)
      .slice(0, -keep)
      .map(({ id }) => id);
    for (const id of oldest) this.remove(id);
    return oldest;
  }
}
