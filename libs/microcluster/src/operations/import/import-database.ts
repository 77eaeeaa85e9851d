/** Imports a SQLite database file into the cluster, in one transaction. */
import { inCopiedContext } from '@microcluster/dqlite/internal/root-context';
import { isDqliteError, type SqlEngine } from '@microcluster/dqlite';
import { parseSql } from '@microcluster/dqlite/internal';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import {
  hasAutoincrement,
  type ContentsRecord,
  type SchemaObject,
} from '../../database/copy/contents.js';
import { readDatabaseSize } from '../../database/engine/database-size.js';
import { matchMembers } from '../../database/member-rows/match-members.js';
import { readMemberKeys } from '../../database/member-rows/member-keys.js';
import {
  readCounters,
  readHeaderFields,
  readRows,
  schemaObjects,
  selectWholeTable,
} from '../../database/copy/read-contents.js';
import { createAsStored } from '../../database/copy/stored-rows.js';
import { isVirtualTable } from '../../database/copy/virtual-tables.js';
import { replaceCounters, writeContents } from '../../database/copy/write-contents.js';
import { executorOn } from '../../database/sql/any-connection.js';
import {
  BULK_STATEMENT_TIMEOUT_MS,
  inBulkTransaction,
} from '../../database/sql/bulk-transaction.js';
import { countOrphans } from '../../database/sql/orphans.js';
import { mentions } from '../../database/sql/sql-comparison.js';
import { foldName, quoteName } from '../../database/sql/sql-literals.js';
import { DatabaseEpoch } from '../../database/tables/database-epoch.js';
import { FeaturesTable } from '../../database/tables/features-table.js';
import type { Feature } from '../../settings/features.js';
import { beforeRestore } from '../backup/restore-hooks.js';
import { fillTable, type ImportConnections } from './fill-table.js';
import { countRows, rejectNewOrphans } from './import-checks.js';
import { importConflict, planImport, type ImportPlan, type PlannedTable } from './import-plan.js';
import type { ImportedDatabase, ImportRun } from './import-protocol.js';
import { checkCompiles, explainMissingExtension } from './missing-extensions.js';
import { describeRecomputedValues } from './recomputed-values.js';
import { openSourceDatabase } from './source-database.js';
import { sqliteReason } from './sqlite-reason.js';

export interface DatabaseImportRun extends ImportRun {
  /** Delete existing rows in the imported tables. Default `false`, which makes the import fail if there are any. */
  readonly replace?: boolean;
  /** Tables, views, indexes and triggers to leave out. */
  readonly exclude?: readonly string[];
  /** This member's features, for their options `beforeRestore` and `afterImport`. */
  readonly features?: readonly Feature[];
  /** Called with the size of the file's data, before anything is written. */
  readonly requireRoom?: (bytes: number) => Promise<void>;
}

/**
 * Copies the tables of `file` into the cluster's tables of the same names, and creates those that are missing.
 *
 * @param file a private copy, which SQLite may change
 * @throws InvalidValueError if the file cannot be read; MicroclusterError `CONFLICT` if it does not fit the cluster
 */
export async function importDatabase(
  engine: SqlEngine,
  file: string,
  run: DatabaseImportRun,
): Promise<ImportedDatabase> {
  const { signal } = run;
  const fileLimits = { signal, deadlineMs: BULK_STATEMENT_TIMEOUT_MS };
  const source = await openSourceDatabase(engine.name, file, fileLimits);
  try {
    // Without the excluded tables, the size is unknown, and only the leader checks it.
    if ((run.exclude ?? []).length === 0) {
      const { total, free } = await readDatabaseSize(source.connection, fileLimits);
      await run.requireRoom?.(total - free);
    }
    return await inBulkTransaction(engine, signal, async (cluster, limits) => {
      const connections = { file: source.connection, cluster, limits };
      const imported = await new DatabaseImport(connections, run).perform(source.schema);
      await source.close();
      await run.onRead?.();
      return imported;
    });
  } finally {
    await source.close();
  }
}

class DatabaseImport {
  private readonly notes: string[] = [];
  private done = 0;
  private total = 0;

  constructor(
    private readonly connections: ImportConnections,
    private readonly run: DatabaseImportRun,
  ) {}

  async perform(fileSchema: readonly SchemaObject[]): Promise<ImportedDatabase> {
    const { file, cluster, limits } = this.connections;
    const clusterSchema = await schemaObjects(cluster, limits);
    const plan = planImport(fileSchema, clusterSchema, this.run.exclude ?? []);
    await this.requireEmptyTargets(plan, clusterSchema);
    const expected = new Map<PlannedTable, number>();
    for (const table of plan.tables) {
      const rows = await countRows(file, table.source, fileSchema, limits);
      expected.set(table, rows);
      this.total += rows;
    }
    const orphans = await withImportContext('the file', () => countOrphans(cluster, limits));
    const executor = executorOn(cluster, limits);
    const owned = (await new FeaturesTable(executor).schemas()).flatMap((it) => it.tables);
    const isLikeRestore = owned.some((table) => replacesOrSkips(plan, table));
    const finishRestore = await beforeRestore(
      isLikeRestore ? (this.run.features ?? []) : [],
      executor,
    );
    // Triggers may write to a virtual table while the existing tables are filled, so it is replaced after that.
    await this.fillExistingTables(plan, clusterSchema);
    await withImportContext('the file', async () => {
      await this.createMissingObjects(plan).catch((error: unknown) => {
        throw explainMissingExtension(error, plan.created);
      });
      this.notes.push(...(await checkCompiles(cluster, plan.created, limits)));
    });
    await this.requireAllRows(expected);
    for (const { source } of plan.tables) {
      if (isVirtualTable(source)) continue;
      this.notes.push(...(await describeRecomputedValues(this.connections, source.name)));
    }
    const hasReplacedKeys = await withImportContext('the file', () => this.matchMembers(plan));
    await withImportContext('the file', () => rejectNewOrphans(cluster, orphans, limits));
    if (isLikeRestore || (hasReplacedKeys && owned.length > 0))
      await new DatabaseEpoch(executor).advanceForRestore(undefined, currentDate());
    await finishRestore();
    const names = plan.tables.map(({ source, target }) => (target ?? source).name);
    for (const { afterImport } of this.run.features ?? [])
      await inCopiedContext(() => afterImport?.(executor, names));
    return { tables: plan.tables.length, rows: this.total, notes: [...plan.notes, ...this.notes] };
  }

  private async requireEmptyTargets(
    { tables }: ImportPlan,
    schema: readonly SchemaObject[],
  ): Promise<void> {
    const { cluster, limits } = this.connections;
    const occupied: string[] = [];
    for (const { target } of tables) {
      if (target === undefined) continue;
      const rows = await countRows(cluster, target, schema, limits);
      if (rows > 0) occupied.push(`"${target.name}" (${rows})`);
    }
    if (occupied.length === 0) return;
    const list = occupied.join(', ');
    if (this.run.replace !== true) {
      throw importConflict(
        `These tables already have rows: ${list}. Pass --replace to delete those rows, or leave a table out with --exclude.`,
      );
    }
    this.notes.push(`Deleted the previous rows of: ${list}`);
  }

  private async fillExistingTables(
    { tables, suspended }: ImportPlan,
    schema: readonly SchemaObject[],
  ): Promise<void> {
    for (const { name } of suspended) await this.execute(`DROP TRIGGER ${quoteName(name)}`);
    for (const { target } of tables) {
      if (target === undefined || isVirtualTable(target)) continue;
      await withImportContext(`the table "${target.name}"`, () =>
        fillTable(this.connections, target.name, (rows) => this.advance(rows)),
      );
      if (hasAutoincrement(target)) await this.raiseCounter(target.name);
    }
    // The order of creation decides the order in which a table's triggers fire.
    const affected = new Set(suspended.map(({ table }) => foldName(table)));
    for (const { type, name, table, sql } of schema) {
      if (type !== 'trigger' || !affected.has(foldName(table))) continue;
      await this.execute(`DROP TRIGGER IF EXISTS ${quoteName(name)}`);
      await createAsStored(this.connections.cluster, sql, this.connections.limits);
    }
  }

  /** Raises the AUTOINCREMENT counter, so that no ID that either database has assigned is reused. */
  private async raiseCounter(table: string): Promise<void> {
    const { file, cluster, limits } = this.connections;
    const counters = [
      ...(await readCounters(file, limits)),
      ...(await readCounters(cluster, limits)),
    ];
    const values = counters
      .filter((counter) => foldName(counter.table) === foldName(table))
      .map(({ value }) => BigInt(value));
    if (values.length === 0) return;
    const value = String(values.reduce((left, right) => (left > right ? left : right)));
    await replaceCounters(cluster, [], [{ kind: 'counter', table, value }], limits);
  }

  private async createMissingObjects({ tables, created }: ImportPlan): Promise<void> {
    const { file, cluster, limits } = this.connections;
    for (const { target } of tables) {
      if (target === undefined || !isVirtualTable(target)) continue;
      await this.execute(`DROP TABLE ${quoteName(target.name)}`);
    }
    const names = new Set(created.map(({ table }) => table));
    const rest = [...(await readCounters(file, limits)), ...(await this.headerFieldsToSet())];
    await writeContents(cluster, this.recordsOf(created, rest), (name) => names.has(name), limits);
  }

  /** The file's `user_version` and `application_id`, unless the cluster has its own. */
  private async headerFieldsToSet(): Promise<ContentsRecord[]> {
    const { file, cluster, limits } = this.connections;
    const present = await readHeaderFields(cluster, limits);
    const fields: ContentsRecord[] = [];
    for (const field of await readHeaderFields(file, limits)) {
      const own = present.find(({ name }) => name === field.name)?.value;
      if (field.value === 0 || field.value === own) continue;
      if (own === 0) fields.push(field);
      else this.notes.push(`Kept the cluster's ${field.name} ${own}; the file has ${field.value}`);
    }
    return fields;
  }

  private async *recordsOf(
    objects: readonly SchemaObject[],
    rest: readonly ContentsRecord[],
  ): AsyncGenerator<ContentsRecord, void, undefined> {
    const { file, limits } = this.connections;
    for (const object of objects) {
      yield object;
      if (object.type !== 'table' || isVirtualTable(object)) continue;
      const selection = await selectWholeTable(file, object.name, 'computed', limits);
      for await (const record of readRows(file, selection, limits)) {
        yield record;
        this.advance(record.rows.length);
      }
    }
    yield* rest;
  }

  /** An ON CONFLICT clause or a trigger can drop a row without an error. */
  private async requireAllRows(expected: ReadonlyMap<PlannedTable, number>): Promise<void> {
    const { cluster, limits } = this.connections;
    const schema = await schemaObjects(cluster, limits);
    for (const [{ source }, rows] of expected) {
      const found = await countRows(cluster, source, schema, limits);
      if (found === rows) continue;
      throw importConflict(
        `The table "${source.name}" has ${rows} rows in the file, but would have ${found} in the cluster. Check its ON CONFLICT clauses and the cluster's triggers.`,
      );
    }
  }

  /**
   * Rejects the rows of absent members, because an import has no preview and never drops a row.
   *
   * @returns whether a member has another key in the file
   */
  private async matchMembers({ tables }: ImportPlan): Promise<boolean> {
    const { file, cluster, limits } = this.connections;
    const members = await readMemberKeys(executorOn(file, limits));
    if (members.length === 0) return false;
    const names = new Set(tables.map(({ source }) => foldName(source.name)));
    const isCopied = (table: string): boolean => names.has(foldName(table));
    const { orphanedRows, hasReplacedKeys } = await matchMembers(
      { connection: cluster, isCopied, members },
      executorOn(cluster, limits),
      limits,
    );
    if (orphanedRows.length === 0) return hasReplacedKeys;
    throw importConflict(
      `The file has rows that refer to members or records that this cluster lacks. Add members with those names, leave the tables out with --exclude, or make these changes in a copy of the file. ${orphanedRows.join('. ')}.`,
    );
  }

  private advance(rows: number): void {
    // Cap the progress, because the total does not count every shadow table.
    this.done = Math.min(this.done + rows, this.total);
    this.run.onProgress?.(this.done, this.total);
  }

  private async execute(sql: string): Promise<void> {
    await this.connections.cluster.run(sql, [], this.connections.limits);
  }
}

/** For a feature, it is like a restore if the import fills its table, or skips a trigger that maintains it. */
function replacesOrSkips({ tables, suspended }: ImportPlan, table: string): boolean {
  return (
    tables.some(({ target }) => target?.name === table) ||
    suspended.some(({ sql }) => mentions(parseSql(sql), table))
  );
}

/** Reports what SQLite rejects during `work` as a problem with `subject`. Other failures keep their status. */
async function withImportContext<T>(subject: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (!isDqliteError(error, 'SQL') && !isDqliteError(error, 'CONSTRAINT')) throw error;
    throw importConflict(`Cannot import ${subject}: ${sqliteReason(error)}.`, error);
  }
}
