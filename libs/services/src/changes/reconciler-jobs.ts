/** Turns the log's entries, and the rows of a table, into the jobs of a reconciler. */
import { createHash } from 'node:crypto';
import { DqliteDataSource, isDqliteError } from '@microcluster/dqlite';
import type { SchemaUpdate, SqlExecutor } from '@microcluster/nest';
import { inRootContext } from '@microcluster/nest/timers';
import { Injectable } from '@nestjs/common';
import { NOW, ServiceDatabase } from '../common/service-database.js';
import { waitAtMost } from '../common/signals.js';
import { newJobId } from '../queue/job-id.js';
import { upsertOf, type NewJob } from '../queue/job-inserts.js';
import { BACKGROUND_PRIORITY, UNLIMITED_ATTEMPTS } from '../queue/job-schema.js';
import { QueueNotices } from '../queue/queue-notices.js';
import { ChangeLog, isAfter, PAGE_SIZE, type Position } from './change-log.js';
import { keySql, parseKey, quoteName, type EntityKeys } from './row-keys.js';
import { LOG } from './triggers.js';

export const RECONCILERS_TABLE = 'cluster_reconcilers';

export const createReconcilers: SchemaUpdate = async (sql) => {
  await sql.execute(
    `CREATE TABLE ${RECONCILERS_TABLE} (name TEXT PRIMARY KEY NOT NULL, state TEXT NOT NULL)`,
  );
};

/** Makes every reconciler list all rows again, from the first one. */
export const RESTART_LISTINGS = `UPDATE ${RECONCILERS_TABLE} SET state = json_set(state, '$.listedAt', NULL, '$.listedTo', NULL)`;

/** The unfinished jobs, as `job`, whose names are in a JSON parameter. */
export const UNFINISHED_JOBS = `cluster_jobs AS job INDEXED BY cluster_jobs_state
  WHERE state IN ('delayed', 'waiting', 'blocked', 'suspect', 'active', 'successor') AND name IN (SELECT value FROM json_each(?))`;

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
  /** All reconcilers of the table, including this one. */
  readonly group: readonly Pick<Reconciler, 'name' | 'resyncMs'>[];
  /** The job names of the table's `@ExternalKeys()` methods, which run at the end of each listing. */
  readonly keyListers: readonly string[];
}

/** The data of a job. */
export interface KeyData {
  readonly key: string;
  /** The log had no later entry for the row up to here. */
  readonly revision?: number;
  /** How many runs in a row have changed the row themselves. */
  readonly repeats?: number;
}

interface StepResult {
  /** When more is due, in milliseconds. */
  readonly dueMs: number;
  /** The jobs of all entries up to here exist. */
  readonly position: Position | undefined;
  readonly isListing: boolean;
}

/** A listing pauses while this many of its jobs are waiting, so that a large table is not copied into the queue. */
const MAX_LISTED_JOBS = 5 * PAGE_SIZE;
const LISTING_PAUSE_MS = 500;
/** Entries of other tables alone advance the position only in steps of this size, which saves writes. */
const MAX_SKIPPED_ENTRIES = 10_000;
const MAX_UNIQUE_KEY_LENGTH = 200;

const READ = `SELECT ${NOW} AS now, (SELECT state FROM ${RECONCILERS_TABLE} WHERE name = ?) AS stored`;
const HAS_BACKLOG = `SELECT 1 FROM cluster_jobs INDEXED BY cluster_jobs_state
  WHERE state = 'waiting' AND name = ? AND priority = ${BACKGROUND_PRIORITY} AND attempts = 0 LIMIT 1 OFFSET ${MAX_LISTED_JOBS}`;
const REPEATING = `SELECT json_extract(data, '$.key') AS key FROM cluster_jobs INDEXED BY cluster_jobs_state
  WHERE state = 'active' AND name IN (SELECT value FROM json_each(?)) AND json_extract(data, '$.repeats') > 0`;
const COMPARE_AND_SET = `INSERT OR REPLACE INTO ${RECONCILERS_TABLE} (name, state)
  SELECT ?1, ?3 WHERE ?2 IS (SELECT state FROM ${RECONCILERS_TABLE} WHERE name = ?1)`;

@Injectable()
export class ReconcilerJobs {
  /** The steps that callers of {@link catchUp} share, by the reconciler's name. */
  private readonly steps = new Map<string, Promise<StepResult>>();

  constructor(
    private readonly database: ServiceDatabase,
    private readonly log: ChangeLog,
    private readonly dataSource: DqliteDataSource,
    private readonly notices: QueueNotices,
  ) {}

  /** Adds one page of each kind that is due. Any member may call this at any time. @returns when more is due, in ms */
  async addDue(reconciler: Reconciler): Promise<number> {
    return (await this.step(reconciler)).dueMs;
  }

  /** Resolves when the jobs of the log's entries up to `head` exist, or with `undefined` when `deadline` aborts. */
  async catchUp(
    reconciler: Reconciler,
    head: Position,
    deadline: AbortSignal,
  ): Promise<StepResult | undefined> {
    const { name } = reconciler;
    const step = () => this.database.bounded(() => this.step(reconciler));
    for (;;) {
      const shared =
        this.steps.get(name) ?? inRootContext(step).finally(() => this.steps.delete(name));
      this.steps.set(name, shared);
      await waitAtMost(Infinity, shared, deadline);
      if (deadline.aborted) return undefined;
      const result = await shared;
      if (result.position !== undefined && !isAfter(head, result.position)) return result;
    }
  }

  /** Adds jobs for keys that have no row, at the priority of a listing. */
  async addKeys(name: string, table: EntityKeys, keys: readonly string[]): Promise<void> {
    const jobs = keys.map((key) => jobFor(name, table, { key }, 'listed'));
    await this.database.execute(...upsertOf(jobs, this.database.latest));
    this.notices.announce();
  }

  private async step(reconciler: Reconciler): Promise<StepResult> {
    const { name, table, resyncMs = Infinity, group, keyListers } = reconciler;
    const [{ now = 0, stored = null } = {}] = await this.database.query<{
      now: number;
      stored: string | null;
    }>(READ, [name]);
    const old: Partial<State> = JSON.parse(stored ?? '{}');
    const page = await this.log.read([table.source], old.position);
    let { listedAt = null, listedTo = null } = old;
    // A listing that is under way ends first. Frequent resets would otherwise keep it from reaching the last rows.
    if (page.hasGap || page.hasReset) listedAt = null;
    // Use the absolute difference, because the leader's clock may have gone back.
    const untilListingMs = (): number =>
      listedAt === null ? 0 : resyncMs - Math.abs(now - listedAt);
    if (listedTo === null && untilListingMs() <= 0) [listedAt, listedTo] = [now, ''];
    const isPaused =
      listedTo !== null && (await this.database.query(HAS_BACKLOG, [name])).length > 0;
    const { revision } = page.next;
    const repeating =
      group.length > 1 && page.keys.length > 0 ? await this.repeatingKeys(group) : [];
    const jobs = page.keys.map((key) =>
      jobFor(name, table, { key, revision }, repeating.includes(key) ? 'repeated' : 'changed'),
    );
    if (listedTo !== null && !isPaused) {
      const listed = await this.list(table, listedTo);
      const changed = new Set(page.keys);
      for (const key of listed)
        if (!changed.has(key)) jobs.push(jobFor(name, table, { key, revision }, 'listed'));
      listedTo = listed[PAGE_SIZE - 1] ?? null;
      if (listedTo === null) jobs.push(...keyListers.map((lister) => backgroundJob(lister, 'all')));
    }

    const isDue =
      page.hasGap ||
      jobs.length > 0 ||
      revision - (old.position?.revision ?? 0) >= MAX_SKIPPED_ENTRIES ||
      page.hasReset ||
      listedAt !== old.listedAt ||
      listedTo !== old.listedTo;
    const state: State = { position: page.next, listedAt, listedTo };
    // Another member is adding these jobs, and continues with the next ones.
    if (isDue && !(await this.store(name, stored, state, jobs)))
      return { dueMs: LISTING_PAUSE_MS, position: old.position, isListing: true };
    const listingMs = listedTo === null ? untilListingMs() : isPaused ? LISTING_PAUSE_MS : 0;
    return {
      dueMs: revision < page.head.revision ? 0 : listingMs,
      position: page.next,
      isListing: listedTo !== null || listedAt === null,
    };
  }

  /** The rows for which one of the reconcilers is running because of its own change. */
  private async repeatingKeys(group: Reconciler['group']): Promise<string[]> {
    const names = group.map(({ name }) => name);
    const rows = await this.database.query<{ key: string }>(REPEATING, [JSON.stringify(names)]);
    return rows.map(({ key }) => key);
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
    jobs: readonly NewJob[],
  ): Promise<boolean> {
    const [sql, parameters] = upsertOf(jobs, this.database.latest);
    try {
      // Use a batch, because a transaction would hold the write lock during its round trips.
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

/** A change ends the delay of a row's job. A listing does not, and neither does another reconciler's repeated change. */
function jobFor(
  name: string,
  table: EntityKeys,
  data: KeyData,
  cause: 'changed' | 'repeated' | 'listed',
): NewJob {
  const identity = table.identityOf(data.key);
  return {
    ...backgroundJob(name, uniqueKeyOf(data.key)),
    data: JSON.stringify(data),
    // Each spelling of a key gets a run, but only one at a time.
    ...(identity !== undefined && { concurrencyKey: `${name}:${uniqueKeyOf(identity)}` }),
    ...(cause !== 'listed' && { priority: 0 }),
    ...(cause === 'changed' && { onDuplicate: 'replace' }),
  };
}

function backgroundJob(name: string, uniqueKey: string): NewJob {
  return {
    id: newJobId(),
    name,
    data: null,
    uniqueKey,
    onDuplicate: 'rerun',
    priority: BACKGROUND_PRIORITY,
    attempts: UNLIMITED_ATTEMPTS,
    delayMs: 0,
  };
}

export function uniqueKeyOf(key: string): string {
  return key.length > MAX_UNIQUE_KEY_LENGTH ? createHash('sha256').update(key).digest('hex') : key;
}
