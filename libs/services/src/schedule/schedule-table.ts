/**
 * The schedule's tables. A job's mark is the last planned time that was claimed. It is separate from the history, so
 * that pruning the history never lets a time run again.
 */
import type { SchemaUpdate } from '@microcluster/nest';
import { Injectable } from '@nestjs/common';
import { checkedNow, NOW, ServiceDatabase, type Parameter } from '../common/service-database.js';
import type { Period } from './started-periods.js';

/** `skipped` means that the previous run was still running. */
export type RunOutcome = 'running' | 'finished' | 'failed' | 'interrupted' | 'missed' | 'skipped';

/** An entry in a job's history. */
export interface RunInfo {
  /** The planned time. For missed runs, the first one. */
  readonly scheduledFor: Date;
  readonly outcome: RunOutcome;
  /** Whether an operator requested the run. */
  readonly manual: boolean;
  readonly member: string;
  readonly startedAt: Date | null;
  readonly finishedAt: Date | null;
  /** The error of a failed run, or the number and the last time of missed runs. */
  readonly detail: string | null;
}

export interface ScheduleRow {
  readonly name: string;
  readonly expression: string;
  readonly lastClaimedTime: number;
  /** The planned times that have started. */
  readonly periods: readonly Period[];
  readonly paused: boolean;
  /** The member that has added the job's newest history entry. */
  readonly lastMember: string | null;
}

export interface ScheduleState {
  readonly now: number;
  readonly rows: readonly ScheduleRow[];
  /** The id of a run whose lease no longer exists, if there is one. */
  readonly abandonedId: number | null;
}

export interface NewRun {
  readonly name: string;
  readonly scheduledFor: number;
  readonly member: string;
  readonly manual?: boolean;
  readonly outcome: 'running' | 'missed' | 'skipped';
  readonly lease?: number;
  readonly detail?: string;
}

export const createSchedules: SchemaUpdate = async (sql) => {
  await sql.execute(`CREATE TABLE cluster_schedules (
  name       TEXT    PRIMARY KEY NOT NULL,
  expression TEXT    NOT NULL,
  mark       INTEGER NOT NULL,
  paused     INTEGER NOT NULL DEFAULT 0
)`);
  await sql.execute(`CREATE TABLE cluster_schedule_runs (
  id            INTEGER PRIMARY KEY,
  name          TEXT    NOT NULL,
  scheduled_for INTEGER NOT NULL,
  outcome       TEXT    NOT NULL,
  manual        INTEGER NOT NULL,
  member        TEXT    NOT NULL,
  lease         INTEGER,
  started_at    INTEGER,
  finished_at   INTEGER,
  detail        TEXT
)`);
  await sql.execute('CREATE INDEX cluster_schedule_runs_name ON cluster_schedule_runs (name)');
  await sql.execute(
    `CREATE INDEX cluster_schedule_runs_running ON cluster_schedule_runs (lease) WHERE outcome = 'running'`,
  );
};

export const createPeriods: SchemaUpdate = async (sql) => {
  await sql.execute(
    'CREATE TABLE cluster_schedule_periods (name TEXT PRIMARY KEY NOT NULL, periods TEXT NOT NULL)',
  );
};

/** The most history entries that a statement deletes, and that pruning reads per run on average. */
const BATCH_ROWS = 1_000;

const CHECKED_NOW = checkedNow('?1');
/** Earlier releases record no periods, so any time up to the mark may have started. */
const PERIODS = `json(coalesce((SELECT periods FROM cluster_schedule_periods WHERE name = job.name),
  json_array(json_array(0, mark))))`;
const LEASES = '(SELECT token FROM cluster_leases)';
const ABANDONED = `outcome = 'running' AND lease NOT IN ${LEASES}`;
const LAST_MEMBER =
  'SELECT member FROM cluster_schedule_runs WHERE name = job.name ORDER BY id DESC LIMIT 1';

type RunRow = Pick<RunInfo, 'outcome' | 'member' | 'detail'> &
  Record<'scheduledFor' | 'manual', number> &
  Record<'startedAt' | 'finishedAt', number | null>;

@Injectable()
export class ScheduleTable {
  /** For each job, how often this member has called `prune()`. */
  private readonly pruneCalls = new Map<string, number>();

  constructor(private readonly database: ServiceDatabase) {}

  async read(): Promise<ScheduleState> {
    const [row] = await this.database.query<{
      now: number;
      rows: string;
      abandonedId: number | null;
    }>(
      `SELECT ${CHECKED_NOW} AS now,
         (SELECT json_group_array(json_array(name, expression, mark, paused, (${LAST_MEMBER}), ${PERIODS}))
            FROM cluster_schedules AS job) AS rows,
         (SELECT id FROM cluster_schedule_runs WHERE ${ABANDONED}) AS abandonedId`,
      [this.database.earliest],
    );
    const rows: [string, string, number, number, string | null, Period[]][] = JSON.parse(
      row?.rows ?? '[]',
    );
    return {
      now: Number(row?.now),
      rows: rows.map(([name, expression, lastClaimedTime, paused, lastMember, periods]) => ({
        name,
        expression,
        lastClaimedTime,
        periods,
        paused: paused === 1,
        lastMember,
      })),
      abandonedId: row?.abandonedId ?? null,
    };
  }

  /** A new or changed schedule counts from now. An unchanged one writes nothing. */
  async register(name: string, expression: string): Promise<void> {
    await this.database.execute(
      `INSERT OR REPLACE INTO cluster_schedule_periods (name, periods)
         SELECT ?1, '[]' WHERE NOT EXISTS (SELECT 1 FROM cluster_schedules WHERE name = ?1)`,
      [name],
    );
    await this.database.execute(
      `INSERT INTO cluster_schedules (name, expression, mark) VALUES (?2, ?3, ${CHECKED_NOW})
         ON CONFLICT (name) DO UPDATE SET expression = excluded.expression, mark = max(mark, excluded.mark)
           WHERE expression <> excluded.expression`,
      [this.database.earliest, name, expression],
    );
  }

  /** @returns false if another member was faster, the job is paused, or a new leader's clock has not reached `to` */
  async advance(name: string, from: number, to: number): Promise<boolean> {
    const { affected } = await this.database.execute(
      `UPDATE cluster_schedules SET mark = ?2 WHERE name = ?3 AND mark = ?4 AND NOT paused AND ?2 <= ${CHECKED_NOW}`,
      [this.database.earliest, to, name, from],
    );
    return affected === 1;
  }

  /** Call this in the transaction that moves the mark. */
  async storePeriods(name: string, periods: readonly Period[]): Promise<void> {
    await this.database.execute(
      'INSERT OR REPLACE INTO cluster_schedule_periods (name, periods) VALUES (?, ?)',
      [name, JSON.stringify(periods)],
    );
  }

  async isRunning(name: string): Promise<boolean> {
    const rows = await this.database.query(
      `SELECT 1 FROM cluster_schedule_runs INDEXED BY cluster_schedule_runs_running
         WHERE outcome = 'running' AND lease IN ${LEASES} AND name = ?`,
      [name],
    );
    return rows.length > 0;
  }

  async addRun({
    name,
    scheduledFor,
    outcome,
    manual,
    member,
    lease,
    detail,
  }: NewRun): Promise<void> {
    await this.database.execute(
      `INSERT INTO cluster_schedule_runs (name, scheduled_for, outcome, manual, member, lease, started_at, detail)
         VALUES (?, ?, ?, ?, ?, ?, ${outcome === 'running' ? NOW : 'NULL'}, ?)`,
      [name, scheduledFor, outcome, Number(manual ?? false), member, lease ?? null, detail ?? null],
    );
  }

  /** Finding the oldest entry to keep reads `keep` index entries, so a long history is pruned less often. */
  async prune(name: string, keep: number): Promise<void> {
    const calls = this.pruneCalls.get(name) ?? 0;
    this.pruneCalls.set(name, calls + 1);
    if (calls % Math.ceil(keep / BATCH_ROWS) !== 0) return;
    await this.deleteOldest(
      `name = ? AND outcome <> 'running'
         AND id <= (SELECT id FROM cluster_schedule_runs WHERE name = ? ORDER BY id DESC LIMIT 1 OFFSET ?)`,
      [name, name, keep],
    );
  }

  /** @returns false if the run already has an outcome */
  async finishRun(lease: number, outcome: RunOutcome, detail: string | null): Promise<boolean> {
    const { affected } = await this.database.execute(
      `UPDATE cluster_schedule_runs SET outcome = ?, detail = ?, finished_at = ${NOW} WHERE outcome = 'running' AND lease = ?`,
      [outcome, detail, lease],
    );
    return affected === 1;
  }

  /** @returns the runs that this call has marked */
  markAbandoned(): Promise<{ readonly name: string; readonly member: string }[]> {
    return this.database.transaction(async () => {
      const runs = await this.database.query<{ name: string; member: string }>(
        `SELECT name, member FROM cluster_schedule_runs WHERE ${ABANDONED}`,
      );
      await this.database.execute(
        `UPDATE cluster_schedule_runs SET outcome = 'interrupted', detail = member || ' lost its lease' WHERE ${ABANDONED}`,
      );
      return runs;
    });
  }

  /** The newest entries first. */
  async runs(name: string, limit: number): Promise<RunInfo[]> {
    const rows = await this.database.query<RunRow>(
      `SELECT scheduled_for AS scheduledFor, outcome, manual, member, started_at AS startedAt, finished_at AS finishedAt, detail
         FROM cluster_schedule_runs WHERE name = ? ORDER BY id DESC LIMIT ?`,
      [name, limit],
    );
    return rows.map((row) => ({
      ...row,
      scheduledFor: new Date(row.scheduledFor),
      manual: row.manual === 1,
      startedAt: row.startedAt === null ? null : new Date(row.startedAt),
      finishedAt: row.finishedAt === null ? null : new Date(row.finishedAt),
    }));
  }

  async pause(name: string): Promise<void> {
    await this.database.execute('UPDATE cluster_schedules SET paused = 1 WHERE name = ?', [name]);
  }

  /** The times during the pause are neither run nor missed. */
  async resume(name: string): Promise<void> {
    await this.database.execute(
      `UPDATE cluster_schedules SET paused = 0, mark = max(mark, ${CHECKED_NOW}) WHERE name = ?2 AND paused`,
      [this.database.earliest, name],
    );
  }

  /** The only statement that moves a mark back. @returns false if the mark is no longer `from` */
  async rewind(name: string, from: number, to: number): Promise<boolean> {
    const { affected } = await this.database.execute(
      'UPDATE cluster_schedules SET mark = ? WHERE name = ? AND mark = ?',
      [to, name, from],
    );
    return affected === 1;
  }

  /** The job's row is deleted last, so that the operator can repeat an interrupted removal. */
  async remove(name: string): Promise<void> {
    let deleted = BATCH_ROWS;
    while (deleted === BATCH_ROWS) deleted = await this.deleteOldest('name = ?', [name]);
    for (const table of ['cluster_schedule_periods', 'cluster_schedules'])
      await this.database.execute(`DELETE FROM ${table} WHERE name = ?`, [name]);
  }

  private async deleteOldest(condition: string, parameters: readonly Parameter[]): Promise<number> {
    const { affected } = await this.database.execute(
      `DELETE FROM cluster_schedule_runs
         WHERE id IN (SELECT id FROM cluster_schedule_runs WHERE ${condition} ORDER BY id LIMIT ${BATCH_ROWS})`,
      parameters,
    );
    return affected;
  }
}
