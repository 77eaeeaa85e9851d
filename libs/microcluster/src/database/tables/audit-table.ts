/** The table `core_audit_log`, which holds the audit entries of all members. */
import { auditEntrySchema, type AuditEntry } from '../../protocol/audit.js';
import type { SqlExecutor } from '../../settings/schema-update.js';
import { hasTable } from '../sql/has-table.js';

/** A page of entries, newest first. */
export interface AuditQuery {
  readonly limit: number;
  /** Only entries with a smaller ID. */
  readonly before?: string | undefined;
  readonly actor?: string | undefined;
}

/** The number of entries to keep for each outcome. */
export type AuditRetention = Readonly<Record<AuditEntry['outcome'], number>>;

/** Each outcome has its own limit, so that failed attempts never displace a change. */
const RETENTION: AuditRetention = {
  succeeded: 10_000,
  unknown: 1_000,
  failed: 1_000,
  denied: 1_000,
};

const COLUMNS = auditEntrySchema.keyof().options;

/**
 * Go members do not use this table, and it is not part of any schema version. It is created with its first row, so it
 * may be missing at any time.
 */
export class AuditTable {
  constructor(
    private readonly executor: SqlExecutor,
    private readonly retention = RETENTION,
  ) {}

  async list({ limit, before, actor }: AuditQuery): Promise<AuditEntry[]> {
    if (!(await hasTable(this.executor, 'core_audit_log'))) return [];
    const rows = await this.executor.query(
      `SELECT ${COLUMNS.join(', ')} FROM core_audit_log
         WHERE (? IS NULL OR id < ?) AND (? IS NULL OR actor = ?) ORDER BY id DESC LIMIT ?`,
      [before ?? null, before ?? null, actor ?? null, actor ?? null, limit],
    );
    return rows.map((row) => auditEntrySchema.parse(row));
  }

  /** Idempotent. An entry replaces a stored one with the same ID only while that one's outcome is unknown. */
  async add(entries: readonly AuditEntry[]): Promise<void> {
    // Entries are deleted in the order of `number`, so that a member with a wrong clock loses none early.
    await this.executor.execute(
      `CREATE TABLE IF NOT EXISTS core_audit_log (
  number  INTEGER PRIMARY KEY NOT NULL,
  id      TEXT NOT NULL UNIQUE,
  time    TEXT NOT NULL,
  member  TEXT NOT NULL,
  actor   TEXT NOT NULL,
  kind    TEXT NOT NULL,
  source  TEXT,
  action  TEXT NOT NULL,
  target  TEXT,
  outcome TEXT NOT NULL,
  detail  TEXT
)`,
    );
    for (const entry of entries) {
      await this.executor.execute(
        `INSERT INTO core_audit_log (${COLUMNS.join(', ')}) VALUES (${COLUMNS.map(() => '?').join(', ')})
           ON CONFLICT (id) DO UPDATE SET ${COLUMNS.map((name) => `${name} = excluded.${name}`).join(', ')}
           WHERE outcome = 'unknown'`,
        COLUMNS.map((name) => entry[name]),
      );
    }
    for (const outcome of new Set(entries.map((entry) => entry.outcome))) {
      await this.executor.execute(
        `DELETE FROM core_audit_log WHERE number IN
           (SELECT number FROM core_audit_log WHERE outcome = ? ORDER BY number DESC LIMIT -1 OFFSET ?)`,
        [outcome, this.retention[outcome]],
      );
    }
  }
}
