/** Reads the rows of a table or view. No query of a table visits more than about {@link MAX_ROWS} rows. */
import type { SqlParameter } from '@microcluster/dqlite';
import { parsePreview, previewSql, type ApplicationTable } from '@microcluster/nest';
import type { ValuePreview } from '@microcluster/nest/client';
import { BadRequestException, NotFoundException } from '@nestjs/common';
import { quoteName, type Catalog } from './catalog.js';
import type { RowDetail, TableColumn, TablePage } from './data.types.js';
import { decodeKey, encodeKey } from './row-key.js';
import { readColumns, readIndexes } from './table-schema.js';

/** Counting and paging stop here. A larger table is sorted only through an index. */
export const MAX_ROWS = 10_000;
const PAGE_SIZE = 50;
const PAGE_VALUE_BYTES = 120;
const KEY_BYTES = 256;
/** For all values of one row together. */
const ROW_BYTES = 1024 * 1024;
const ROWID_ALIASES = ['rowid', '_rowid_', 'oid'];

export interface RowPosition {
  readonly offset: number;
  /** The name of a column. */
  readonly sort?: string | undefined;
  readonly order: 'asc' | 'desc';
}

export class TableRows {
  private readonly from: string;

  private constructor(
    private readonly catalog: Catalog,
    private readonly name: string,
    private readonly columns: readonly TableColumn[],
    /** An alias of the rowid, unless the table has none or its columns hide all aliases. */
    private readonly rowid: string | undefined,
    /** The columns that identify a row. Empty for a view. */
    private readonly key: readonly string[],
  ) {
    this.from = quoteName(name);
  }

  static async open(catalog: Catalog, { name, type }: ApplicationTable): Promise<TableRows> {
    const columns = await readColumns(catalog, name);
    const rowid = type === 'table' ? await findRowid(catalog, name, columns) : undefined;
    const primaryKey = columns.filter(({ primary_key }) => primary_key > 0);
    const key = rowid === undefined ? primaryKey.map((column) => column.name) : [rowid];
    return new TableRows(catalog, name, columns, rowid, key);
  }

  /** @throws BadRequestException if the rows cannot be sorted as requested */
  async page(position: RowPosition): Promise<TablePage> {
    const count = await this.count();
    const sortable = await this.sortableColumns(count);
    const clauses = `${this.orderBy(position, sortable)} LIMIT ${PAGE_SIZE} OFFSET ${position.offset}`;
    const expressions = [
      ...this.key.map((name) => previewSql(quoteName(name), KEY_BYTES)),
      ...this.previews(PAGE_VALUE_BYTES),
    ];
    const rows = await this.select(expressions, clauses);
    return {
      columns: this.names.map((name) => ({ name, sortable: sortable.includes(name) })),
      rows: rows.map((row) => ({
        key: encodeKey(row.slice(0, this.key.length)),
        values: row.slice(this.key.length),
      })),
      offset: position.offset,
      page_size: PAGE_SIZE,
      count: Math.min(count, MAX_ROWS),
      is_large: count > MAX_ROWS,
      sql: `SELECT * FROM ${this.from}${clauses}`,
    };
  }

  /** @param key the `key` of a row of {@link page} */
  rowByKey(key: string): Promise<RowDetail> {
    const conditions = this.key.map((name) => `${quoteName(name)} = ?`);
    return this.row(` WHERE ${conditions.join(' AND ')} LIMIT 1`, decodeKey(key, this.key.length));
  }

  /** For a row that has no key. */
  async rowAt(position: RowPosition): Promise<RowDetail> {
    const sortable = await this.sortableColumns(await this.count());
    return this.row(`${this.orderBy(position, sortable)} LIMIT 1 OFFSET ${position.offset}`);
  }

  private async row(clauses: string, parameters?: SqlParameter[]): Promise<RowDetail> {
    const maxBytes = Math.floor(ROW_BYTES / this.columns.length);
    const [values] = await this.select(this.previews(maxBytes), clauses, parameters);
    if (values === undefined) throw new NotFoundException('The row no longer exists');
    return { columns: this.names, values };
  }

  private get names(): string[] {
    return this.columns.map(({ name }) => name);
  }

  private previews(maxBytes: number): string[] {
    return this.names.map((name) => previewSql(quoteName(name), maxBytes));
  }

  private async select(
    expressions: readonly string[],
    clauses: string,
    parameters?: SqlParameter[],
  ): Promise<ValuePreview[][]> {
    const list = expressions.map((expression, at) => `${expression} AS c${at}`);
    const rows = await this.catalog.read<Record<string, unknown>>(
      `SELECT ${list.join(', ')} FROM ${this.from}${clauses}`,
      parameters,
    );
    return rows.map((row) => expressions.map((_, at) => parsePreview(row[`c${at}`])));
  }

  /** The number of rows, or `MAX_ROWS + 1` if there are more. */
  private async count(): Promise<number> {
    const [row] = await this.catalog.read<{ count: number }>(
      `SELECT count(*) AS count FROM (SELECT 1 FROM ${this.from} LIMIT ${MAX_ROWS + 1})`,
    );
    return row?.count ?? 0;
  }

  /** In a large table, these are the columns by which the query planner can order without sorting. */
  private async sortableColumns(count: number): Promise<string[]> {
    if (count <= MAX_ROWS) return this.names;
    const indexes = await readIndexes(this.catalog, this.name);
    const leading = new Set(indexes.map(({ columns }) => columns[0]));
    const sortable: string[] = [];
    for (const { name, primary_key } of this.columns) {
      if (primary_key !== 1 && !leading.has(name)) continue;
      const plan = await this.catalog.inspect<{ detail: string }>(
        `EXPLAIN QUERY PLAN SELECT * FROM ${this.from} ORDER BY ${quoteName(name)} LIMIT ${PAGE_SIZE}`,
      );
      if (!plan.some(({ detail }) => detail.startsWith('USE TEMP B-TREE'))) sortable.push(name);
    }
    return sortable;
  }

  /** The column is qualified, because ORDER BY would otherwise prefer a result column of the same name. */
  private orderBy({ sort, order }: RowPosition, sortable: readonly string[]): string {
    if (sort !== undefined && !sortable.includes(sort)) {
      throw new BadRequestException(
        this.names.includes(sort)
          ? `Sorting more than ${MAX_ROWS} rows by ${JSON.stringify(sort)} needs an index on that column`
          : `There is no column ${JSON.stringify(sort)} to sort by`,
      );
    }
    const column = sort === undefined ? this.rowid : `${this.from}.${quoteName(sort)}`;
    return column === undefined ? '' : ` ORDER BY ${column}${order === 'desc' ? ' DESC' : ''}`;
  }
}

async function findRowid(
  catalog: Catalog,
  table: string,
  columns: readonly TableColumn[],
): Promise<string | undefined> {
  // The primary key of a WITHOUT ROWID table is the table itself, so the schema does not list it as an index.
  const unlisted = await catalog.inspect(
    `SELECT name FROM pragma_index_list(?) WHERE origin = 'pk' AND name NOT IN (SELECT name FROM sqlite_master)`,
    [table],
  );
  if (unlisted.length > 0) return undefined;
  return ROWID_ALIASES.find((alias) => columns.every(({ name }) => name.toLowerCase() !== alias));
}
