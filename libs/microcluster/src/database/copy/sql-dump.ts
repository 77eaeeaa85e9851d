/** Dumps the database as SQL that the `sqlite3` shell can load (protocol.md, "SQL"). */
import { sqlTokens } from '@microcluster/dqlite/internal';
import { withConnection, type ConnectionSource } from '../sql/any-connection.js';
import { mapTextLiterals, quoteName, quoteText, wrapLineEnds } from '../sql/sql-literals.js';
import {
  hasAutoincrement,
  SEQUENCES,
  type SchemaObject,
  type TableCounter,
  type TableRows,
} from './contents.js';
import { readContentsAsLiterals, schemaObjects } from './read-contents.js';
import { isVirtualTable } from './virtual-tables.js';

/** What to dump. */
export interface DumpOptions {
  /** Only the schema, without rows. */
  readonly schemaOnly: boolean;
  readonly signal: AbortSignal;
}

/**
 * Dumps every object in creation order from one snapshot, with each table followed by its rows. Like the shell, it
 * inserts virtual tables directly into the schema table, because their shadow tables hold their contents.
 *
 * @returns the SQL, with a newline after each statement. A statement may span several lines.
 * @throws the database's error
 */
export async function dumpDatabase(
  engine: ConnectionSource,
  { schemaOnly, signal }: DumpOptions,
): Promise<string> {
  return withConnection(engine, signal, async (connection) => {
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
    }
    await connection.rollback();
    return dump.finish(schemaOnly);
  });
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

  finish(schemaOnly: boolean): string {
    if (this.hasCounters && !schemaOnly) {
      this.lines.push(`DELETE FROM ${SEQUENCES};`, ...this.counters);
    }
    if (this.schemaIsWritable) this.addLine('PRAGMA writable_schema=OFF;');
    this.addLine('COMMIT;');
    return `${this.lines.join('\n')}\n`;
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
