/** Copies the rows of the entities from a backup of the cluster into PostgreSQL, in one transaction. */
import { isSameName, named } from '../migration-generator/schema-model.js';
import type { SchemaObject } from '../../database/copy/contents.js';
import { readCounters, schemaObjects } from '../../database/copy/read-contents.js';
import { TABLE_REGISTRY } from '../../database/tables/table-registry.js';
import { shadowTablesOf } from '../../database/copy/virtual-tables.js';
import type { AnyConnection } from '../../database/sql/any-connection.js';
import { quoteAlways } from '../../database/sql/sql-literals.js';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { backUpTo } from '../../operations/backup/backup-client.js';
import { openFileDatabase } from '../../operations/backup/file-database.js';
import { countRows } from '../../operations/import/import-checks.js';
import type { Row, ServerColumn, ServerTable } from './catalog.js';
import { clusterTableOf, findOnServer, serverTableOf, type EntityTable } from './entity-tables.js';
import { PostgresSchema } from './postgres-schema.js';
import { postgresTextConverter } from './postgres-values.js';
import { beginPostgres, lastSequenceValue, readPostgresCatalog } from './postgres.js';
import { countServerRows } from './server.js';
import { describeTable } from './sqlite-catalog.js';
import {
  attempt,
  BATCH_ROWS,
  convertRow,
  FILE_LIMITS,
  inBatches,
  insertBatch,
  reportTimeZone,
  requireRowCount,
  rowError,
  selectSql,
  type CopiedTable,
  type Selection,
  type Transfer,
} from './transfer.js';

/** The protocol counts the parameters of a statement in 16 bits. */
const MAX_PARAMETERS = 32_767;

/** Statements that defer the foreign keys and disable the triggers of some tables, and those that undo this. */
const SUSPENSIONS = `
  SELECT prefix || ' DEFERRABLE' AS suspend, prefix || ' NOT DEFERRABLE' AS resume
  FROM pg_constraint, format('ALTER TABLE %s ALTER CONSTRAINT %I', conrelid::regclass, conname) AS prefix
  WHERE conrelid = ANY($1::regclass[]) AND contype = 'f' AND NOT condeferrable AND conparentid = 0
  UNION ALL
  SELECT format('ALTER TABLE %s DISABLE TRIGGER %I', tgrelid::regclass, tgname),
    format('ALTER TABLE %s ENABLE %s TRIGGER %I', tgrelid::regclass, CASE tgenabled WHEN 'A' THEN 'ALWAYS' END, tgname)
  FROM pg_trigger WHERE tgrelid = ANY($1::regclass[]) AND NOT tgisinternal AND tgenabled IN ('O', 'A')`;

interface PlannedTable extends Selection, CopiedTable {
  readonly target: ServerTable;
  readonly targetColumns: readonly ServerColumn[];
  /** The cluster's columns that no entity has. */
  readonly skipped: readonly string[];
}

export async function exportData(transfer: Transfer): Promise<CopiedTable[]> {
  const { member, engine, file } = transfer;
  await backUpTo(undefined, member, file, { timeoutMs: 0 });
  // Use the mode `write`, because in the mode `read` the embedded engine would make another copy.
  const { connection, close } = await openFileDatabase(engine, file, 'write');
  try {
    return await new Export(transfer, connection, await schemaObjects(connection, {})).run();
  } finally {
    await close();
  }
}

class Export {
  private readonly rounded = new Set<string>();

  constructor(
    private readonly transfer: Transfer,
    private readonly file: AnyConnection,
    private readonly objects: readonly SchemaObject[],
  ) {}

  async run(): Promise<CopiedTable[]> {
    const { portedFrom, server, tables, reporter } = this.transfer;
    await beginPostgres(server, 'ISOLATION LEVEL READ COMMITTED');
    const before = await readPostgresCatalog(server);
    await this.lockEmptyTables(tables.flatMap(({ remote }) => serverTableOf(before, remote) ?? []));
    const schema = new PostgresSchema(server, portedFrom);
    for (const { remote } of tables) {
      if (serverTableOf(before, remote) === undefined) await schema.createTable(remote);
    }
    const catalog = await readPostgresCatalog(server);
    const planned: PlannedTable[] = [];
    for (const table of tables) planned.push(await this.plan(table, catalog));
    this.reportSkipped(planned);
    reporter.list('Types to change in the entities', [...schema.replacedTypes]);
    reportTimeZone(
      this.transfer,
      planned.flatMap((it) => it.targetColumns.map(({ type }) => type)),
    );

    await this.fillTables(planned);
    await schema.complete((entity) => serverTableOf(catalog, entity) !== undefined);
    await schema.createViews(
      server.dataSource.entityMetadatas.filter(
        (it) => it.tableType === 'view' && it.synchronize && !serverTableOf(catalog, it),
      ),
    );
    reporter.list('Definitions that PostgreSQL rejected, which you must add', schema.omissions);
    reporter.list("Columns with values that were rounded to the target's type", [...this.rounded]);
    await reporter.mayCommit();
    await server.query('COMMIT');
    return planned.map(({ name, rows }) => ({ name, rows }));
  }

  private async lockEmptyTables(tables: readonly ServerTable[]): Promise<void> {
    const { server } = this.transfer;
    const occupied: string[] = [];
    for (const { name, path } of tables) {
      const hasRows = async (): Promise<boolean> =>
        (await server.query(`SELECT FROM ${path} LIMIT 1`)).length > 0;
      // The first check avoids blocking the writers of a database that is in use.
      if (occupied.length === 0 && !(await hasRows())) {
        await server.query(`LOCK ${path} IN EXCLUSIVE MODE`);
      }
      if (await hasRows()) occupied.push(name);
    }
    if (occupied.length === 0) return;
    throw new InvalidValueError(
      `These tables of the target already have rows: ${occupied.join(', ')}. Export into an empty database or empty tables, or leave a table out with --exclude.`,
    );
  }

  private async plan(table: EntityTable, catalog: readonly ServerTable[]): Promise<PlannedTable> {
    const { name } = table;
    const cluster = await describeTable(this.file, name);
    const source = clusterTableOf(this.objects, table, cluster);
    const target = serverTableOf(catalog, table.remote);
    if (target === undefined) throw new TypeError(`The table ${name} was not created`);
    const pairs = table.columns.flatMap((column) => {
      const to = findOnServer(target.columns, column.databaseName);
      if (to !== undefined) return to.isComputed ? [] : [{ column, to }];
      throw new InvalidValueError(
        `The target's table ${name} lacks the column ${column.databaseName}. Add it, or drop the table so that the export creates it.`,
      );
    });
    return {
      name,
      target,
      columns: pairs.map(({ column }) => column),
      targetColumns: pairs.map(({ to }) => to),
      rows: await countRows(this.file, source, this.objects, FILE_LIMITS),
      skipped: cluster.columns
        .filter((it) => !table.columns.some((column) => isSameName(column.databaseName, it.name)))
        .map((it) => `${name}.${it.name} (column)`),
    };
  }

  private reportSkipped(planned: readonly PlannedTable[]): void {
    const { application, reporter } = this.transfer;
    const known = [
      { name: application.metadataTableName },
      ...application.entityMetadatas.flatMap((it) => [{ name: it.tableName }, ...it.indices]),
      ...this.objects.flatMap((it) => shadowTablesOf(it, this.objects)),
    ];
    const others = this.objects.filter(({ name, table }) => {
      const isRelevant =
        name === table ? TABLE_REGISTRY.isApplicationTable(name) : named(planned, table);
      return isRelevant && !named(known, name);
    });
    reporter.list('Objects without an entity, which are not copied', [
      ...others.map(({ type, name }) => `${name} (${type})`),
      ...planned.flatMap(({ skipped }) => skipped),
    ]);
  }

  /** Needs the ownership of the tables, but not the superuser's `session_replication_role`. */
  private async fillTables(tables: readonly PlannedTable[]): Promise<void> {
    const { server } = this.transfer;
    const paths = tables.map(({ target }) => target.path);
    const steps: { suspend: string; resume: string }[] = await server.query(SUSPENSIONS, [paths]);
    for (const { suspend } of steps) await server.query(suspend);
    await server.query('SET CONSTRAINTS ALL DEFERRED');
    for (const table of tables) {
      await this.copyRows(table);
      await this.raiseSequences(table);
    }
    await server.query('SET CONSTRAINTS ALL IMMEDIATE');
    for (const { resume } of steps) await server.query(resume);
  }

  private async copyRows(table: PlannedTable): Promise<void> {
    const { server, reporter } = this.transfer;
    const { name, columns, target, targetColumns } = table;
    const converters = columns.map((column, at) =>
      postgresTextConverter(column, targetColumns[at]?.type ?? '', () =>
        this.rounded.add(`${name}.${column.databaseName}`),
      ),
    );
    const names = targetColumns.map((it) => quoteAlways(it.name)).join(', ');
    const insert = (rows: readonly Row[]): Promise<unknown> => {
      let position = 0;
      const tuples = rows.map((row) => `(${row.map(() => `$${++position}`).join(',')})`);
      const sql = `INSERT INTO ${target.path} (${names}) OVERRIDING SYSTEM VALUE VALUES ${tuples.join(',')}`;
      return server.query(sql, rows.flat());
    };
    const maxRows = Math.min(BATCH_ROWS, Math.floor(MAX_PARAMETERS / columns.length));
    let done = 0;
    for await (const batch of inBatches(this.readRows(table), maxRows)) {
      const converted = batch.map((row) => convertRow(table, row, converters));
      const rejected = await insertBatch(server, converted, insert);
      if (rejected) {
        const row = converted[rejected.position] ?? [];
        throw rowError(table, row, rejected.reason, await this.findInvalidValue(table, row));
      }
      done += batch.length;
      reporter.progress(`Writing ${name}`, done, table.rows);
    }
    requireRowCount(name, table.rows, await countServerRows(server, target));
  }

  private async *readRows(table: Selection): AsyncGenerator<Row> {
    for await (const row of this.file.stream(selectSql(table), [], FILE_LIMITS)) {
      yield Object.values(row);
    }
  }

  /** PostgreSQL's error for a value that does not fit its type does not name the column. */
  private async findInvalidValue(table: PlannedTable, row: Row): Promise<number | undefined> {
    const { server } = this.transfer;
    const sql = `SELECT json_populate_record(NULL::${table.target.path}, $1)`;
    for (const [at, { name }] of table.targetColumns.entries()) {
      const record = JSON.stringify({ [name]: row[at] });
      if ((await attempt(server, () => server.query(sql, [record]))) !== undefined) return at;
    }
    return undefined;
  }

  private async raiseSequences(table: PlannedTable): Promise<void> {
    const { server } = this.transfer;
    const counters = await readCounters(this.file, FILE_LIMITS);
    const own = counters.find((it) => isSameName(it.table, table.name))?.value ?? null;
    for (const [at, { name, type, counter }] of table.targetColumns.entries()) {
      if (counter === null || !/^(?:smallint|integer|bigint)$/.test(type)) continue;
      const [{ value }]: [{ value: string | null }] = await server.query(
        `SELECT greatest(max(${quoteAlways(name)}), $1::bigint)::text AS value FROM ${table.target.path}`,
        [table.columns[at]?.isPrimary ? own : null],
      );
      if (value === null || BigInt(value) <= (await lastSequenceValue(server, counter))) continue;
      // Restart first, because a rollback undoes setval() only after a RESTART in the same transaction.
      await server.query(`ALTER SEQUENCE ${counter} RESTART`);
      await server.query('SELECT setval($1, $2)', [counter, value]);
    }
  }
}
