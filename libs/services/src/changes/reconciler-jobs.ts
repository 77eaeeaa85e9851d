/** Turns the log's entries, and the rows of a table, into the jobs of a reconciler. */
import { createHash } from 'node:crypto';
import { DqliteDataSource, isDqliteError } from '@microcluster/dqlite';
import type { SchemaUpdate, SqlExecutor } from '@microcluster/nest';
import { Injectable } from '@nestjs/common';
import { NOW, ServiceDatabase } from '../common/service-database.js';
import { newJobId } from '../queue/job-id.js';
import { upsertOf, type NewJob } from '../queue/job-inserts.js';
import { QueueNotices } from '../queue/queue-notices.js';
import { ChangeLog, PAGE_SIZE, type Position } from './change-log.js';
import { keySql, parseKey, quoteName, type EntityKeys } from './row-keys.js';
import { LOG } from './triggers.js';

export const RECONCILERS_TABLE = 'cluster_reconcilers';

export const createReconcilers: SchemaUpdate = async (sql) => {
  await sql.execute(
    `CREATE TABLE ${RECONCILERS_TABLE} (name TEXT PRIMARY KEY NOT NULL, state TEXT NOT NULL)`,
  );
};

/** The start of the name of each reconciler of a table. */
export function jobPrefix(source: string): string {
  return `reconcile:${source}:`;
}

/** After a change of the primary key, a stored key would identify no row, or the wrong one. */
export async function discardKeys(sql: SqlExecutor, source: string): Promise<void> {
  await sql.execute(`UPDATE ${LOG} SET row_key = NULL WHERE source = ?`, [source]);
  for (const table of ['cluster_jobs', RECONCILERS_TABLE])
    await sql.execute(`DELETE FROM ${table} WHERE instr(name, ?) = 1`, [jobPrefix(source)]);
}

/** How far the jobs of a reconciler have been added. */
interface State {
  readonly position: Position;
  /** When the last listing of all rows has begun, by the leader's clock. `null` if one is due. */
  readonly listedAt: number | null;
  /** During a listing, the last key that it has added, or the empty string. */
  readonly listedTo: string | null;
}

export interface Reconciler {
  /** The name of its jobs. */
  readonly name: string;
  readonly table: EntityKeys;
  readonly resyncMs: number | undefined;
}

/** The data of a job. */
export interface KeyData {
  readonly key: string;
}

export interface FailingRow {
  readonly name: string;
  readonly key: string;
  readonly error: string;
  readonly attempts: number;
  /** How many rows of this reconciler keep failing. */
  readonly count: number;
}

/** Changed rows start before the rows of a listing. */
const LISTED_PRIORITY = -1;
/** A listing pauses while this many of its jobs are waiting, so that a large table is not copied into the queue. */
const MAX_LISTED_JOBS = 5 * PAGE_SIZE;
const LISTING_PAUSE_MS = 500;
/** Entries of other tables alone advance the position only in steps of this size, which saves writes. */
const MAX_SKIPPED_ENTRIES = 10_000;
const MAX_UNIQUE_KEY_LENGTH = 200;

const READ = `SELECT ${NOW} AS now, (SELECT state FROM ${RECONCILERS_TABLE} WHERE name = ?) AS stored`;
const HAS_BACKLOG = `SELECT 1 FROM cluster_jobs INDEXED BY cluster_jobs_state
  WHERE state = 'waiting' AND name = ? AND priority = ${LISTED_PRIORITY} LIMIT 1 OFFSET ${MAX_LISTED_JOBS}`;
const COMPARE_AND_SET = `INSERT OR REPLACE INTO ${RECONCILERS_TABLE} (name, state)
  SELECT ?1, ?3 WHERE ?2 IS (SELECT state FROM ${RECONCILERS_TABLE} WHERE name = ?1)`;
/** SQLite takes the other columns from the row that has the maximum. */
const FAILING = `SELECT name, json_extract(data, '$.key') AS key, error, max(attempts) AS attempts, count(*) AS count
  FROM cluster_jobs INDEXED BY cluster_jobs_state
  WHERE state IN ('delayed', 'waiting', 'suspect', 'active') AND name IN (SELECT value FROM json_each(?))
    AND attempts - (state = 'active') >= ? GROUP BY name`;

@Injectable()
export class ReconcilerJobs {
  constructor(
    private readonly database: ServiceDatabase,
    private readonly log: ChangeLog,
    private readonly dataSource: DqliteDataSource,
    private readonly notices: QueueNotices,
  ) {}

  /** Adds one page of each kind that is due. Any member may call this at any time. @returns when more is due, in ms */
  async addDue({ name, table, resyncMs = Infinity }: Reconciler): Promise<number> {
    const [{ now = 0, stored = null } = {}] = await this.database.query<{
      now: number;
      stored: string | null;
    }>(READ, [name]);
    const old: Partial<State> = JSON.parse(stored ?? '{}');
    const page = await this.log.read([table.source], old.position);
    let { listedAt = null, listedTo = null } = old;
    // A listing that is under way ends first. Frequent resets would otherwise keep it from reaching the last rows.
    if (page.hasGap || page.hasReset) listedAt = null;
    // The leader's clock may have gone back.
    const untilListingMs = (): number =>
      listedAt === null ? 0 : resyncMs - Math.abs(now - listedAt);
    if (listedTo === null && untilListingMs() <= 0) [listedAt, listedTo] = [now, ''];
    const isPaused =
      listedTo !== null && (await this.database.query(HAS_BACKLOG, [name])).length > 0;
    let listed: string[] = [];
    if (listedTo !== null && !isPaused) {
      listed = await this.list(table, listedTo);
      listedTo = listed[PAGE_SIZE - 1] ?? null;
    }

    const isDue =
      page.hasGap ||
      page.keys.length > 0 ||
      page.next.revision - (old.position?.revision ?? 0) >= MAX_SKIPPED_ENTRIES ||
      page.hasReset ||
      listedAt !== old.listedAt ||
      listedTo !== old.listedTo;
    const state: State = { position: page.next, listedAt, listedTo };
    // Another member is adding these jobs, and continues with the next ones.
    if (isDue && !(await this.store(name, stored, state, page.keys, listed)))
      return LISTING_PAUSE_MS;
    if (page.next.revision < page.head.revision) return 0;
    if (listedTo === null) return untilListingMs();
    return isPaused ? LISTING_PAUSE_MS : 0;
  }

  /** For each of the reconcilers that has rows with at least `attempts` failures in a row, the row with the most. */
  failing(names: readonly string[], attempts: number): Promise<FailingRow[]> {
    return this.database.query(FAILING, [JSON.stringify(names), attempts]);
  }

  private async list({ source, columns }: EntityKeys, after: string): Promise<string[]> {
    const values = parseKey(after);
    const rows = await this.database.query<{ key: string }>(
      `SELECT ${keySql('t', columns)} AS key FROM ${quoteName(source)} AS t
        WHERE ${values.length > 0 ? `(${qualified(columns)}) > (${values.map(() => '?').join(', ')})` : 'true'}
        ORDER BY ${qualified(columns)} LIMIT ${PAGE_SIZE}`,
      values,
    );
    return rows.map(({ key }) => key);
  }

  /** @returns false if the stored state is no longer `expected` */
  private async store(
    name: string,
    expected: string | null,
    state: State,
    changed: readonly string[],
    listed: readonly string[],
  ): Promise<boolean> {
    const isChanged = new Set(changed);
    const jobs = [...new Set([...changed, ...listed])].map((key) =>
      jobFor(name, key, isChanged.has(key)),
    );
    const [sql, parameters] = upsertOf(jobs, this.database.latest);
    try {
      // A transaction would hold the write lock during its round trips.
      await this.dataSource.batch([
        {
          sql: COMPARE_AND_SET,
          parameters: [name, expected, JSON.stringify(state)],
          expectAffected: 1,
        },
        { sql, parameters },
      ]);
    } catch (error) {
      if (isDqliteError(error, 'UNEXPECTED_ROW_COUNT')) return false;
      throw error;
    }
    if (jobs.length > 0) this.notices.announce();
    return true;
  }
}

function qualified(columns: readonly string[]): string {
  return columns.map((column) => `t.${quoteName(column)}`).join(', ');
}

/** A change ends the backoff of a row that has failed, and a listing does not. */
function jobFor(name: string, key: string, isChanged: boolean): NewJob {
  return {
    id: newJobId(),
    name,
    data: JSON.stringify({ key } satisfies KeyData),
    uniqueKey:
      key.length > MAX_UNIQUE_KEY_LENGTH ? createHash('sha256').update(key).digest('hex') : key,
    onDuplicate: isChanged ? 'replace' : 'rerun',
    priority: isChanged ? 0 : LISTED_PRIORITY,
    delayMs: 0,
  };
}
