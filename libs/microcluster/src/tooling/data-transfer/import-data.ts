/** Copies the rows of the entities from PostgreSQL or MySQL into a SQLite file, which a member then imports. */
import { StoredText } from '@microcluster/dqlite';
import { sqlTokens } from '@microcluster/dqlite/internal';
import { isSameName, named } from '../migration-generator/schema-model.js';
import type { SchemaObject } from '../../database/copy/contents.js';
import { readAhead } from '../../database/copy/read-ahead.js';
import { parseSchemaObjects, SCHEMA_QUERY } from '../../database/copy/read-contents.js';
import { unlockGeneratedColumns } from '../../database/copy/stored-rows.js';
import { insertRows, replaceCounters } from '../../database/copy/write-contents.js';
import { executorOn, type AnyConnection } from '../../database/sql/any-connection.js';
import { tableShape } from '../../database/sql/table-shape.js';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { openFileDatabase } from '../../operations/backup/file-database.js';
import { countRows } from '../../operations/import/import-checks.js';
import { sendDatabase } from '../../operations/import/import-client.js';
import type { ServerColumn, ServerTable, Snapshot } from './catalog.js';
import {
  clusterTableOf,
  findOnServer,
  onlySourceOf,
  serverTableOf,
  type EntityTable,
} from './entity-tables.js';
import { openMysqlSnapshot } from './mysql.js';
import { openPostgresSnapshot } from './postgres.js';
import { schemaDifferences } from './schema-differences.js';
import { countServerRows } from './server.js';
import { describeTable } from './sqlite-catalog.js';
import { storedValueConverter } from './stored-values.js';
import {
  convertRow,
  FILE_LIMITS,
  insertBatch,
  reportTimeZone,
  requireRowCount,
  rowError,
  selectSql,
  type CopiedTable,
  type Selection,
  type Transfer,
} from './transfer.js';

type Converter = ReturnType<typeof storedValueConverter>;

interface PlannedTable extends Selection, CopiedTable {
  readonly source: ServerTable;
  readonly sourceColumns: readonly ServerColumn[];
  readonly converters: readonly Converter[];
  readonly target: SchemaObject;
  readonly differences: readonly string[];
}

/** @param replace whether to delete the rows that the imported tables have */
export async function importData(transfer: Transfer, replace: boolean): Promise<CopiedTable[]> {
  const { server, member, engine, file, reporter } = transfer;
  const { Results } = await member.sqlBatch(SCHEMA_QUERY);
  const schema = parseSchemaObjects(Results?.[0]?.rows ?? []);
  const isMysql = server.dataSource.options.type === 'mysql';
  const snapshot = await (isMysql ? openMysqlSnapshot : openPostgresSnapshot)(server);
  const { connection, close } = await openFileDatabase(engine, file, 'write');
  const tables = await new StagingFile(transfer, snapshot, schema, connection)
    .fill()
    .finally(close);
  await server.query('ROLLBACK');
  await reporter.mayCommit();
  const { notes } = await sendDatabase(member, file, {
    replace,
    onProgress(progress) {
      if (progress.phase === 'upload') return;
      reporter.progress('Writing to the cluster', progress.done, progress.total);
    },
  });
  reporter.list(
    'In the cluster',
    notes.map((note) => note.replace(' that the file does not have', '')),
  );
  return tables.map(({ name, rows }) => ({ name, rows }));
}

/** The file gets the cluster's definitions, so that a constraint fails while the row's key is known. */
class StagingFile {
  constructor(
    private readonly transfer: Transfer,
    private readonly snapshot: Snapshot,
    private readonly schema: readonly SchemaObject[],
    private readonly file: AnyConnection,
  ) {}

  async fill(): Promise<PlannedTable[]> {
    const { file } = this;
    // Savepoints need a journal. The embedded engine has its write-ahead log.
    if (this.transfer.engine === 'dqlite') await file.run('PRAGMA journal_mode = MEMORY');
    await file.run('PRAGMA foreign_keys = OFF');
    await file.begin('immediate', FILE_LIMITS);
    const tables = await this.plan();
    for (const table of tables) {
      await this.copyRows(table);
      await this.copyCounter(table);
    }
    await this.rejectOrphans(tables);
    await this.suspendTriggers(tables);
    await file.commit(FILE_LIMITS);
    return tables;
  }

  private async plan(): Promise<PlannedTable[]> {
    const { tables, server, reporter } = this.transfer;
    const { catalog } = this.snapshot;
    const planned: PlannedTable[] = [];
    const missing: string[] = [];
    for (const table of tables) {
      const source = onlySourceOf(catalog, table, server.dataSource);
      if (source === undefined) missing.push(`${table.name}: not in the source, so it is skipped`);
      else planned.push(await this.createTable(table, source));
    }
    const known = server.dataSource.entityMetadatas.map((it) => serverTableOf(catalog, it));
    reporter.list(
      'Tables without an entity, which are not copied',
      catalog
        .filter((it) => !known.includes(it) && it.name !== server.dataSource.metadataTableName)
        .map(
          (it) => `${it.isVisible ? '' : `${it.schema}.`}${it.name}${it.isView ? ' (view)' : ''}`,
        ),
    );
    if (planned.length === 0) {
      throw new InvalidValueError(
        "The source has none of the entities' tables. Check the database in the URL. For another PostgreSQL schema, append ?schema=NAME.",
      );
    }
    const differences = [...missing, ...planned.flatMap((it) => it.differences)];
    reporter.list("Differences between the source's schema and the cluster's", differences);
    reportTimeZone(
      this.transfer,
      planned.flatMap((it) => it.sourceColumns.map(({ type }) => type)),
    );
    return planned;
  }

  private async createTable(table: EntityTable, source: ServerTable): Promise<PlannedTable> {
    const { name } = table;
    const objects = this.schema.filter((it) => isSameName(it.table, name));
    for (const { type, sql } of objects) {
      if (type === 'table' || /^CREATE UNIQUE/i.test(sql)) await this.file.run(sql);
    }
    const cluster = await describeTable(this.file, name);
    const target = clusterTableOf(this.schema, table, cluster);
    const shape = await tableShape(this.file, name, FILE_LIMITS);
    const pairs = table.columns.flatMap((column) => {
      const from = findOnServer(source.columns, column.databaseName);
      const to = named(shape.columns, column.databaseName);
      if (from === undefined || (to?.isGenerated && !(to.isStored && from.isComputed))) return [];
      const convert = storedValueConverter(column, from.type, this.transfer);
      return [{ column, from, convert: to?.isStored ? orText(convert) : convert }];
    });
    if (pairs.length === 0) {
      throw new InvalidValueError(
        `The source's table ${name} has none of the entity's columns. Check the naming strategy, or pass --exclude ${name}.`,
      );
    }
    const definition = objects.map(({ sql }) => sql).join('\n');
    return {
      name: target.name,
      source,
      target,
      columns: pairs.map(({ column }) => column),
      sourceColumns: pairs.map(({ from }) => from),
      converters: pairs.map(({ convert }) => convert),
      rows: await countServerRows(this.transfer.server, source),
      differences: schemaDifferences(table, source, cluster, definition),
    };
  }

  private async copyRows(table: PlannedTable): Promise<void> {
    const { file, schema, snapshot } = this;
    const { name } = table;
    const columns = table.columns.map(({ databaseName }) => databaseName);
    // The member computes generated columns again, and reports where the source's values differ.
    const lock = await unlockGeneratedColumns(file, name, columns, FILE_LIMITS);
    let done = 0;
    for await (const batch of readAhead(snapshot.read(table.source, table.sourceColumns))) {
      const converted = batch.map((row) => convertRow(table, row, table.converters));
      const rejected = await insertBatch(executorOn(file, FILE_LIMITS), converted, (rows) =>
        insertRows(file, { kind: 'values', table: name, columns, rows }, FILE_LIMITS),
      );
      if (rejected) throw rowError(table, batch[rejected.position] ?? [], rejected.reason);
      done += batch.length;
      this.transfer.reporter.progress(`Reading ${name}`, done, table.rows);
    }
    await lock();
    requireRowCount(name, table.rows, await countRows(file, table.target, schema, FILE_LIMITS));
  }

  /** The member raises a counter that is below the largest key. */
  private async copyCounter({ name: table, columns, sourceColumns }: PlannedTable): Promise<void> {
    const at = columns.findIndex((it) => it.generationStrategy === 'increment');
    const counter = sourceColumns[at]?.counter;
    if (!counter) return;
    const value = String(await this.snapshot.lastValue(counter));
    await replaceCounters(this.file, [], [{ kind: 'counter', table, value }], FILE_LIMITS);
  }

  /** The member checks this too, also for parents that are not imported, but it cannot name the row. */
  private async rejectOrphans(tables: readonly PlannedTable[]): Promise<void> {
    const sql = `SELECT "table", "rowid", parent FROM pragma_foreign_key_check
      WHERE parent IN (SELECT name FROM sqlite_master) AND "rowid" IS NOT NULL LIMIT 1`;
    const [name, rowid, parent] = (await this.file.run(sql, [], FILE_LIMITS)).rows[0] ?? [];
    const table = tables.find((it) => it.name === name);
    if (table === undefined) return;
    const { rows } = await this.file.run(`${selectSql(table)} WHERE _rowid_ = ${String(rowid)}`);
    throw rowError(table, rows[0] ?? [], `it refers to a missing row of ${String(parent)}`);
  }

  /**
   * A trigger that writes to an imported table would change the source's rows. The member does not fire a trigger that
   * the file has too. Other triggers fire, because they may maintain something new, such as a search index.
   */
  private async suspendTriggers(tables: readonly PlannedTable[]): Promise<void> {
    const triggers = this.schema.filter(
      ({ type, table, sql }) =>
        type === 'trigger' &&
        named(tables, table) &&
        tablesWrittenBy(sql).some((name) => named(tables, name)),
    );
    for (const { sql } of triggers) await this.file.run(sql);
    this.transfer.reporter.list(
      'Triggers that do not fire, because they write to imported tables',
      triggers.map(({ name }) => name),
    );
  }
}

/** A generated value is only compared, so one that the column cannot hold counts as a difference. */
function orText(convert: Converter): Converter {
  return (value) => {
    try {
      return convert(value);
    } catch {
      return new StoredText(Buffer.from(String(value)));
    }
  };
}

function tablesWrittenBy(trigger: string): string[] {
  const words = Array.from(sqlTokens(trigger), ({ text }) => text);
  return words.filter(
    (_, at) =>
      words[at - 1] === 'INTO' ||
      words[at + 1] === 'SET' ||
      (words[at - 2] === 'DELETE' && words[at - 1] === 'FROM'),
  );
}
