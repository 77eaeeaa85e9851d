/** Dumps the database as SQL that the `sqlite3` shell can load (protocol.md, "SQL"). */
import { sqlTokens } from '@microcluster/dqlite/internal';
import {
  withConnection,
  type AnyConnection,
  type ConnectionSource,
} from '../sql/any-connection.js';
import { rowBytesSql, type ResultLimits } from '../sql/result-limits.js';
import {
  mapTextLiterals,
  quoteAlways,
  quoteName,
  quoteText,
  wrapLineEnds,
} from '../sql/sql-literals.js';
import {
  hasAutoincrement,
  SEQUENCES,
  type SchemaObject,
  type TableCounter,
  type TableRows,
} from './contents.js';
import { readContentsAsLiterals, schemaObjects, selectWholeTable } from './read-contents.js';
import { isVirtualTable } from './virtual-tables.js';

/** What to dump. */
export interface DumpOptions {
  /** Only the schema, without rows. */
  readonly schemaOnly: boolean;
  readonly signal: AbortSignal;
  readonly limits: ResultLimits;
}

/**
 * Dumps every object in creation order from one snapshot, with each table followed by its rows. Like the shell, it
 * inserts virtual tables directly into the schema table, because their shadow tables hold their contents.
 *
 * @param write receives the SQL in parts, with a newline after each statement. A statement may span several lines.
 * @throws the database's error; MicroclusterError 400 if a row exceeds `limits`
 */
export async function writeDump(
  engine: ConnectionSource,
  options: DumpOptions,
  write: (sql: string) => Promise<void>,
): Promise<void> {
  const { schemaOnly, signal, limits } = options;
  const read = async (connection: AnyConnection): Promise<void> => {
    await connection.begin('deferred', { signal });
    const records = schemaOnly
      ? await schemaObjects(connection, { signal })
      : readContentsAsLiterals(connection, { signal });
    const dump = new Dump();
    for await (const record of records) {
      if (record.kind === 'object') dump.addObject(record);
      else if (record.kind === 'rows') dump.addRows(record);
      else if (record.kind === 'counter') dump.addCounter(record);
      else if (record.value !== 0) dump.addLine(`PRAGMA ${record.name}=${record.value};`);
      await write(dump.take());
      if (record.kind === 'object' && !schemaOnly)
        await rejectLargeRows(connection, record, options);
    }
    await connection.rollback();
    dump.finish(schemaOnly);
    await write(dump.take());
  };
  await withConnection(engine, signal, (connection) =>
    schemaOnly ? read(connection) : limits.inTurn(signal, () => read(connection)),
  );
}

/** The database copies a value several times to format it as a literal. */
async function rejectLargeRows(
  connection: AnyConnection,
  object: SchemaObject,
  { signal, limits }: DumpOptions,
): Promise<void> {
  if (object.type !== 'table' || isVirtualTable(object)) return;
  const { table, columns } = await selectWholeTable(connection, object.name, 'computed', {
    signal,
  });
  const isLarge = `${rowBytesSql(columns.map(quoteAlways))} > ${limits.maxBytes}`;
  const sql = `SELECT 1 FROM ${quoteName(table)} WHERE ${isLarge} LIMIT 1`;
  if ((await connection.run(sql, [], { signal })).rows.length === 0) return;
  throw limits.tooLarge(
    `A row of "${table}" is`,
    'run "microctl backup FILE", and then "sqlite3 FILE .dump"',
  );
}

class Dump {
  private readonly lines: string[] = ['PRAGMA foreign_keys=OFF;', 'BEGIN TRANSACTION;'];
  private readonly counters: string[] = [];
  private schemaIsWritable = false;
  /** Whether loading the dump creates the table of counters. */
  private hasCounters = false;

  addLine(line: string): void {
    this.lines.push(line);
  }

  addObject(object: SchemaObject): void {
    const { name, sql } = object;
    if (isVirtualTable(object)) {
      this.addVirtualTable(name, sql);
      return;
    }
    this.hasCounters ||= hasAutoincrement(object);
    this.addLine(terminated(sql.replace(/^CREATE TABLE (?=["'])/, 'CREATE TABLE IF NOT EXISTS ')));
  }

  addRows({ table, columns, rows, hasImplicitRowid }: TableRows): void {
    const names = hasImplicitRowid === true ? `(${columns.map(quoteName).join(',')})` : '';
    for (const row of rows) {
      const values = /[\r\n]/.test(row) ? mapTextLiterals(row, wrapLineEnds) : row;
      this.addLine(`INSERT INTO ${quoteName(table)}${names} VALUES${values};`);
    }
  }

  addCounter({ table, value }: TableCounter): void {
    this.counters.push(`INSERT INTO ${SEQUENCES} VALUES(${quoteText(table)},${value});`);
  }

  finish(schemaOnly: boolean): void {
    if (this.hasCounters && !schemaOnly) {
      this.lines.push(`DELETE FROM ${SEQUENCES};`, ...this.counters);
    }
    if (this.schemaIsWritable) this.addLine('PRAGMA writable_schema=OFF;');
    this.addLine('COMMIT;');
  }

  /** Removes and returns the lines that were added since the last call. */
  take(): string {
    return this.lines
      .splice(0)
      .map((line) => `${line}\n`)
      .join('');
  }

  private addVirtualTable(name: string, sql: string): void {
    if (!this.schemaIsWritable) this.addLine('PRAGMA writable_schema=ON;');
    this.schemaIsWritable = true;
    const [text, ddl] = [quoteText(name), quoteText(sql)];
    this.addLine(
      `INSERT INTO sqlite_master(type,name,tbl_name,rootpage,sql)VALUES('table',${text},${text},0,${ddl});`,
    );
  }
}

/** A stored statement may end with a comment, which must not swallow the semicolon. */
function terminated(sql: string): string {
  return [`${sql};`, `${sql}\n;`, `${sql}*/;`].find(endsWithSemicolon) ?? `${sql};`;
}

function endsWithSemicolon(sql: string): boolean {
  return [...sqlTokens(sql)].at(-1)?.end === sql.length;
}
