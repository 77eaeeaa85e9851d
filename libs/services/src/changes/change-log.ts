/** The table `cluster_changes`, which the triggers append to. */
import { DqliteDataSource } from '@microcluster/dqlite';
import { DATABASE_EPOCH_SQL, type SchemaUpdate } from '@microcluster/nest';
import { Injectable } from '@nestjs/common';
import { ServiceDatabase } from '../common/service-database.js';
import { isTriggerOn, LOG } from './triggers.js';

const RETAINED_ENTRIES = 100_000;
/** The most entries or rows that one read returns. */
export const PAGE_SIZE = 1_000;

/** The log has no constraints, so a trigger's insert can neither fail nor be skipped by `OR IGNORE`. */
export const createLog: SchemaUpdate = async (sql) => {
  await sql.execute(
    `CREATE TABLE ${LOG} (revision INTEGER PRIMARY KEY, source TEXT, row_key TEXT)`,
  );
  await sql.execute(`CREATE TRIGGER ${LOG}_prune AFTER INSERT ON ${LOG}
  BEGIN DELETE FROM ${LOG} WHERE revision <= new.revision - ${RETAINED_ENTRIES}; END`);
  // Start at a random revision, so that another database's cursor causes a reset. Every new database has the epoch 0.
  await sql.execute(`INSERT INTO ${LOG} VALUES (1 + (random() & 0xFFFFFFFFFF), '', NULL)`);
};

/** A place in the log: everything up to `revision` has been seen. */
export interface Position {
  readonly epoch: number;
  readonly revision: number;
}

export interface LogPage {
  /** The log does not have every entry since the position, so this page starts with its oldest one. */
  readonly hasGap: boolean;
  /** An entry says that any row may have changed. */
  readonly hasReset: boolean;
  /** Without duplicates. */
  readonly keys: readonly string[];
  /** The position after this page. It equals `head` unless the page is full. */
  readonly next: Position;
  readonly head: Position;
  /** How many triggers the first source has. */
  readonly triggers: number;
}

interface PageRow extends Position {
  readonly isKnown: 0 | 1;
  readonly triggers: number;
  readonly entries: [revision: number, key: string | null][];
}

const HEAD = `(SELECT coalesce(max(revision), 0) FROM ${LOG})`;
/** Whether the log continues from the epoch `?1` and the revision `?2`. */
const IS_KNOWN = `(?1 = ${DATABASE_EPOCH_SQL} AND ?2 BETWEEN (SELECT coalesce(min(revision), 1) - 1 FROM ${LOG}) AND ${HEAD})`;
const POSITION = `'epoch', ${DATABASE_EPOCH_SQL}, 'revision', ${HEAD}`;

/** One statement, so that the bounds and the entries belong to the same snapshot. */
const PAGE = `SELECT json FROM (SELECT json_object(${POSITION}, 'isKnown', ${IS_KNOWN},
  'triggers', (SELECT count(*) FROM sqlite_master WHERE ${isTriggerOn(`json_extract(?3, '$[0]')`)}),
  'entries', json((SELECT json_group_array(json_array(revision, row_key)) FROM (
    SELECT revision, row_key FROM ${LOG} WHERE revision > iif(${IS_KNOWN}, ?2, 0)
      AND source IN (SELECT value FROM json_each(?3)) ORDER BY revision LIMIT ?4 + 0)))) AS json)`;

const SOURCES = `SELECT json FROM (SELECT json_object(${POSITION}, 'sources', json(iif(${IS_KNOWN},
  (SELECT json_group_array(DISTINCT source) FROM ${LOG} WHERE revision > ?2), NULL))) AS json)`;

/** The log's head, and the tables that have changed before it. `null` stands for any table. */
export interface Progress extends Position {
  readonly sources: readonly string[] | null;
}

@Injectable()
export class ChangeLog {
  constructor(
    private readonly dataSource: DqliteDataSource,
    private readonly database: ServiceDatabase,
  ) {}

  /** Reads at the application's consistency level, so that its next reads see at least these changes. */
  async read(
    sources: readonly string[],
    after: Position | undefined,
    limit = PAGE_SIZE,
  ): Promise<LogPage> {
    const [row] = await this.dataSource.withOptions({ maxStalenessMs: 0 }, () =>
      this.dataSource.query<{ json: string }[]>(PAGE, [
        ...parametersOf(after),
        JSON.stringify(sources),
        limit,
      ]),
    );
    const { isKnown, triggers, entries, ...head }: PageRow = JSON.parse(row?.json ?? '');
    const last = entries.length < limit ? head.revision : Math.max(...entries.map(([it]) => it));
    return {
      hasGap: isKnown !== 1,
      hasReset: entries.some(([, key]) => key === null),
      keys: [...new Set(entries.flatMap(([, key]) => key ?? []))],
      next: { epoch: head.epoch, revision: last },
      head,
      triggers,
    };
  }

  async head(): Promise<Position> {
    const { epoch, revision } = await this.progressSince(undefined);
    return { epoch, revision };
  }

  async progressSince(position: Position | undefined): Promise<Progress> {
    const [row] = await this.database.query<{ json: string }>(SOURCES, parametersOf(position));
    return JSON.parse(row?.json ?? '');
  }
}

/** No database has a negative epoch. */
function parametersOf({ epoch, revision }: Position = { epoch: -1, revision: 0 }): number[] {
  return [epoch, revision];
}

export function isAfter(one: Position, other: Position): boolean {
  return one.epoch === other.epoch ? one.revision > other.revision : one.epoch > other.epoch;
}
