/** The application's tables in one read transaction, and the check that a query reads nothing else. */
import type { DqliteDataSource, SqlParameter } from '@microcluster/dqlite';
import { applicationTables, type ApplicationTable } from '@microcluster/nest';
import { ForbiddenException, NotFoundException } from '@nestjs/common';
import { HiddenColumns } from '../hidden-columns.js';
import { hiddenPlaces } from './hidden-places.js';

export type Manager = DqliteDataSource['manager'];

interface Instruction {
  readonly opcode: string;
  /** The number of a cursor. */
  readonly p1: number;
  /** The root page of the table or index that the instruction opens, or the position of the column that it reads. */
  readonly p2: number;
}

const OPENS_TREE = new Set(['OpenRead', 'ReopenIdx']);
const OPENS_VIRTUAL_TABLE = 'VOpen';
const READS_COLUMN = 'Column';

export function quoteName(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}

export class Catalog {
  private readonly hidden: HiddenColumns;

  private constructor(
    private readonly manager: Manager,
    readonly tables: readonly ApplicationTable[],
    /** The root pages of the application's tables and of their indexes. */
    private readonly rootPages: ReadonlySet<number>,
  ) {
    this.hidden = new HiddenColumns(manager.dataSource.entityMetadatas);
  }

  /**
   * @param manager the entity manager of a transaction, so that the schema cannot change after a check
   * @param features whether the tables of features count as the application's
   */
  static async load(manager: Manager, features: boolean): Promise<Catalog> {
    const tables = await applicationTables(manager, { features });
    const names = new Set(tables.map(({ name }) => name));
    const trees = await manager.query<{ tbl_name: string; rootpage: number }[]>(
      'SELECT tbl_name, rootpage FROM sqlite_master WHERE rootpage > 0',
    );
    const own = trees.filter(({ tbl_name }) => names.has(tbl_name));
    return new Catalog(manager, tables, new Set(own.map(({ rootpage }) => rootpage)));
  }

  /** @throws NotFoundException unless `name` is exactly the name of one of the application's tables or views */
  find(name: string): ApplicationTable {
    const table = this.tables.find((candidate) => candidate.name === name);
    if (table !== undefined) return table;
    throw new NotFoundException(`The application has no table or view ${JSON.stringify(name)}`);
  }

  /** Runs a query about the schema. It must not read a table's rows. */
  inspect<Row>(sql: string, parameters: readonly SqlParameter[] = []): Promise<Row[]> {
    return this.manager.query<Row[]>(sql, [...parameters]);
  }

  /** Runs a query that reads rows. @throws as {@link check} does */
  async read<Row>(sql: string, parameters: readonly SqlParameter[] = []): Promise<Row[]> {
    await this.check(sql, parameters);
    return this.inspect<Row>(sql, parameters);
  }

  /**
   * SQLite's compiled program shows which tables a query opens, however deeply views are nested and however they spell a
   * name.
   *
   * @throws ForbiddenException if it opens a table that is not the application's, or a virtual table, whose module can
   * read any table
   */
  async check(sql: string, parameters: readonly SqlParameter[] = []): Promise<void> {
    for (const { opcode, p2 } of await this.inspect<Instruction>(`EXPLAIN ${sql}`, parameters)) {
      if (opcode === OPENS_VIRTUAL_TABLE) throw forbidden('a virtual table');
      if (OPENS_TREE.has(opcode) && !this.rootPages.has(p2)) {
        throw forbidden('a table that does not belong to the application');
      }
    }
  }

  /** The columns that have `select: false`, and those of a view or a generated column that read such a column. */
  async hiddenAmong(table: string, columns: readonly string[]): Promise<string[]> {
    const places = await hiddenPlaces(this.manager, this.hidden);
    const hidden = columns.filter((column) => this.hidden.has(table, column));
    const others = columns.filter((column) => !hidden.includes(column));
    if (others.length === 0 || !(await this.reads(places, table, others))) return hidden;
    for (const column of others) if (await this.reads(places, table, [column])) hidden.push(column);
    return hidden;
  }

  private async reads(
    places: ReadonlySet<string>,
    table: string,
    columns: readonly string[],
  ): Promise<boolean> {
    if (places.size === 0) return false;
    const sql = `EXPLAIN SELECT ${columns.map(quoteName).join(', ')} FROM ${quoteName(table)}`;
    const program = await this.inspect<Instruction>(sql);
    const opened = program.filter(({ opcode }) => OPENS_TREE.has(opcode));
    return program.some(
      ({ opcode, p1: cursor, p2: position }) =>
        opcode === READS_COLUMN &&
        opened.some(({ p1, p2 }) => p1 === cursor && places.has(`${p2}:${position}`)),
    );
  }
}

function forbidden(source: string): ForbiddenException {
  return new ForbiddenException(
    `These rows come from ${source}. Read them with a query, which needs the scope "sql"`,
  );
}
