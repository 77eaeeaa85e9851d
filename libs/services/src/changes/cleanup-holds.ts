/**
 * A new table is no evidence that an external resource is an orphan, because the cluster may be waiting for a restore.
 * While a table has a hold, its reconcilers therefore do not run for the keys of `@ExternalKeys()`. See DESIGN.md.
 */
import { DqliteDataSource } from '@microcluster/dqlite';
import { DATABASE_EPOCH_SQL, type SchemaUpdate, type SqlExecutor } from '@microcluster/nest';
import { Injectable, Logger } from '@nestjs/common';
import { ServiceDatabase, type Statement } from '../common/service-database.js';
import { describeFailure } from '../common/service-error.js';
import { jobPrefix, RESTART_LISTINGS } from './reconciler-jobs.js';
import { foldName, quoteName } from './row-keys.js';
import { LOG } from './triggers.js';

export const HOLDS_TABLE = 'cluster_cleanup_holds';

/**
 * `listings` has the last {@link Listing} of each method, by its name. `has_found` stays set after any of them has found
 * a resource. `seeded_rows` is set while the table has no such method.
 */
export const createHolds: SchemaUpdate = async (sql) => {
  await sql.execute(`CREATE TABLE ${HOLDS_TABLE} (
  source      TEXT PRIMARY KEY NOT NULL,
  listings    TEXT,
  has_found   INTEGER NOT NULL DEFAULT 0,
  seeded_rows INTEGER
)`);
};

/** The resources that one `@ExternalKeys()` method has found, and that this database has never had a row for. */
export interface Listing {
  readonly count: number;
  /** The first few keys. */
  readonly keys: readonly string[];
}

export interface Hold {
  readonly source: string;
  /** The database's epoch before the listing. A listing says nothing about the rows of a later restore. */
  readonly epoch: number;
}

const MAX_STORED_KEYS = 10;

const TABLE_NAMES = `SELECT lower(name) AS name FROM sqlite_master WHERE type = 'table'`;
const UNLOGGED = `SELECT value AS key FROM json_each(?2) EXCEPT SELECT row_key FROM ${LOG} WHERE source = ?1`;

/** `?2` has the names of the table's current methods, so the listing of a renamed method is dropped. */
const STORE_LISTING = `UPDATE ${HOLDS_TABLE} SET has_found = has_found OR ?3 > 0, listings = json_patch(
    (SELECT json_group_object(key, json(value)) FROM json_each(listings) WHERE key IN (SELECT value FROM json_each(?2))), ?4)
  WHERE source = ?1 AND ?5 = ${DATABASE_EPOCH_SQL}`;
const RELEASE_IF_NONE_FOUND = `DELETE FROM ${HOLDS_TABLE} WHERE source = ?1 AND NOT has_found
  AND NOT EXISTS (SELECT value FROM json_each(?2) EXCEPT SELECT key FROM json_each(listings))`;

/** Call this before the migrations. @returns a function to call after them, with the tables that they began to watch */
export async function holdNewTables(
  sql: SqlExecutor,
): Promise<(sources: readonly string[]) => Promise<void>> {
  const before = await tableNames(sql);
  return async (sources) => {
    if (!(await tableNames(sql)).includes(HOLDS_TABLE)) return;
    await sql.execute(`DELETE FROM ${HOLDS_TABLE} WHERE source NOT IN (${TABLE_NAMES})`);
    for (const source of sources) {
      if (before.includes(source) && (await hasRows(sql, source))) continue;
      await sql.execute(`INSERT OR IGNORE INTO ${HOLDS_TABLE} (source) VALUES (?)`, [source]);
    }
  };
}

/** Releases the tables that an import has filled. The file of another cluster brings its own holds, like a backup. */
export async function afterImport(sql: SqlExecutor, tables: readonly string[]): Promise<void> {
  const imported = tables.map(foldName);
  if (imported.includes(HOLDS_TABLE)) return;
  for (const row of await sql.query(`SELECT source FROM ${HOLDS_TABLE}`)) {
    const source = String(row['source']);
    if (!imported.includes(source) || !(await hasRows(sql, source))) continue;
    for (const statement of releaseOf(source)) await sql.execute(...statement);
  }
}

@Injectable()
export class CleanupHolds {
  private readonly logger = new Logger('ClusterChanges');

  constructor(
    private readonly database: ServiceDatabase,
    private readonly dataSource: DqliteDataSource,
  ) {}

  /** Counts the rows of each new table that has no `@ExternalKeys()` method, in case a later release adds one. */
  async countSeededRows(listedSources: readonly string[], signal: AbortSignal): Promise<void> {
    const isNew = 'listings IS NULL AND seeded_rows IS NULL';
    const count = async (): Promise<void> => {
      const holds = await this.database.query<{ source: string }>(
        `SELECT source FROM ${HOLDS_TABLE} WHERE ${isNew}`,
      );
      for (const { source } of holds.filter((it) => !listedSources.includes(it.source))) {
        await this.database.execute(
          `UPDATE ${HOLDS_TABLE} SET seeded_rows = ${rowCount(source)} WHERE source = ? AND ${isNew}`,
          [source],
        );
      }
    };
    // Do not fail the start. Without a count, the table keeps its hold, and the next start counts again.
    await this.database.bounded(count, signal).catch((error: unknown) => {
      this.logger.warn(`Cannot count the rows of the new tables: ${describeFailure(error)}`);
    });
  }

  /** Returns the table's hold, if it has one. A table that has grown before it got its first method loses its hold. */
  async beginListing(source: string): Promise<Hold | undefined> {
    const [hold] = await this.database.query<Hold & { listings: string | null }>(
      `SELECT source, listings, ${DATABASE_EPOCH_SQL} AS epoch FROM ${HOLDS_TABLE} WHERE source = ?`,
      [source],
    );
    if (hold?.listings !== null) return hold;
    const isFirst = 'source = ? AND listings IS NULL';
    await this.executeAll([
      [
        `DELETE FROM ${HOLDS_TABLE} WHERE ${isFirst} AND seeded_rows < ${rowCount(source)}`,
        [source],
      ],
      [`UPDATE ${HOLDS_TABLE} SET listings = '{}', seeded_rows = NULL WHERE ${isFirst}`, [source]],
    ]);
    return this.beginListing(source);
  }

  /**
   * Stores what the method `lister` has found, and releases the hold if all `listers` have found nothing.
   *
   * @param pages the listed keys that have no row
   */
  async storeListing(
    { source, epoch }: Hold,
    lister: string,
    listers: readonly string[],
    pages: AsyncIterable<readonly string[]>,
  ): Promise<void> {
    let count = 0;
    const keys: string[] = [];
    for await (const page of pages) {
      // Skip the keys in the log, because this cluster has deleted their rows, and their jobs may still be waiting.
      const found = await this.database.query<{ key: string }>(UNLOGGED, [
        source,
        JSON.stringify(page),
      ]);
      count += found.length;
      keys.push(...found.slice(0, MAX_STORED_KEYS - keys.length).map(({ key }) => key));
    }
    const names = JSON.stringify(listers);
    await this.executeAll([
      [STORE_LISTING, [source, names, count, JSON.stringify({ [lister]: { count, keys } }), epoch]],
      [RELEASE_IF_NONE_FOUND, [source, names]],
    ]);
  }

  /** The last listings that have found a resource. */
  async findings(): Promise<(Listing & { readonly source: string })[]> {
    const rows = await this.database.query<{ source: string; listing: string }>(
      `SELECT source, value AS listing FROM ${HOLDS_TABLE}, json_each(listings) WHERE json_extract(value, '$.count') > 0`,
    );
    return rows.map(({ source, listing }) => ({ source, ...(JSON.parse(listing) as Listing) }));
  }

  release(source: string): Promise<void> {
    return this.executeAll(releaseOf(source));
  }

  private async executeAll(statements: readonly Statement[]): Promise<void> {
    const batch = statements.map(([sql, parameters]) => ({ sql, parameters }));
    await this.database.idempotent(() => this.dataSource.batch(batch));
  }
}

/** The new listing decides what is deleted, because the stored one may be outdated. */
function releaseOf(source: string): Statement[] {
  return [
    [`DELETE FROM ${HOLDS_TABLE} WHERE source = ?`, [source]],
    [`${RESTART_LISTINGS} WHERE instr(name, ?) = 1`, [jobPrefix(source)]],
  ];
}

function rowCount(source: string): string {
  return `(SELECT count(*) FROM ${quoteName(source)})`;
}

async function hasRows(sql: SqlExecutor, source: string): Promise<boolean> {
  return (await sql.query(`SELECT 1 FROM ${quoteName(source)} LIMIT 1`)).length > 0;
}

async function tableNames(sql: SqlExecutor): Promise<string[]> {
  return (await sql.query(TABLE_NAMES)).map((row) => String(row['name']));
}
