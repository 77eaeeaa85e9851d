/** Reads the rows of a table or view. */
import { parsePreview, previewSql, type ApplicationTable } from '@microcluster/nest';
import type { ValuePreview } from '@microcluster/nest/client';
import { SqlList, type ListQuery, type SqlStatement } from '@microcluster/nest/lists';
import { ForbiddenException, NotFoundException } from '@nestjs/common';
import { quoteName, type Catalog } from './catalog.js';
import type { RowDetail, TableColumn, TablePage } from './data.types.js';
import { exactSql } from './exact-values.js';
import { encodeKey, keyCondition } from './row-key.js';
import { readColumns } from './table-schema.js';

const PAGE_VALUE_BYTES = 120;
const KEY_BYTES = 256;
/** For all values of one row together. */
const ROW_BYTES = 1024 * 1024;
const ROWID_ALIASES = ['rowid', '_rowid_', 'oid'];

type Result = Readonly<Record<string, unknown>>;

export class TableRows {
  private readonly from: string;
  /** The qualified names of the columns that identify a row. Empty for a view. */
  private readonly key: readonly string[];

  private constructor(
    private readonly catalog: Catalog,
    name: string,
    /** The columns that are shown. */
    readonly names: readonly string[],
    private readonly hidden: readonly string[],
    key: readonly string[],
  ) {
    this.from = quoteName(name);
    this.key = key.map((column) => this.qualified(column));
  }

  /** @throws ForbiddenException if no column may be shown */
  static async open(catalog: Catalog, { name, type }: ApplicationTable): Promise<TableRows> {
    const columns = await readColumns(catalog, name);
    const rowid = type === 'table' ? await findRowid(catalog, name, columns) : undefined;
    const primaryKey = columns.filter(({ primary_key }) => primary_key > 0);
    const key = primaryKey.toSorted((a, b) => a.primary_key - b.primary_key).map((it) => it.name);
    const all = columns.map((column) => column.name);
    const hidden = await catalog.hiddenAmong(name, all);
    const names = all.filter((column) => !hidden.includes(column));
    if (names.length > 0) {
      return new TableRows(catalog, name, names, hidden, rowid === undefined ? key : [rowid]);
    }
    throw new ForbiddenException(
      'These rows depend on a column with "select: false". Read them with a query, which needs the scope "sql"',
    );
  }

  async page(query: ListQuery): Promise<TablePage> {
    const list = this.list(query);
    const expressions = [
      ...this.key.map((column) => previewSql(column, KEY_BYTES)),
      ...this.previews(PAGE_VALUE_BYTES),
    ];
    const page = await list.page<Result>(numbered(expressions), (...it) =>
      this.catalog.read(...it),
    );
    return {
      ...page,
      columns: this.names,
      hidden: this.hidden,
      rows: page.rows.map(previewsOf).map((row) => ({
        key: encodeKey(row.slice(0, this.key.length)),
        values: row.slice(this.key.length),
      })),
      sql: list.describe(this.hidden.length === 0 ? '*' : this.names.map(quoteName).join(', ')),
    };
  }

  /** @param key the `key` of a row of {@link page} */
  rowByKey(key: string): Promise<RowDetail> {
    const [where, parameters] = keyCondition(key, this.key);
    return this.row((select) => [`SELECT ${select} FROM ${this.from} WHERE ${where}`, parameters]);
  }

  /** For a row that has no key. */
  rowAt(query: ListQuery): Promise<RowDetail> {
    return this.row((select) => this.list(query).slice(select, 1));
  }

  /** A checked statement for all matching rows, with the values of `exactSql()`. */
  async all(query: ListQuery): Promise<SqlStatement> {
    const values = this.names.map((name) => exactSql(this.qualified(name)));
    const statement = this.list(query).all(numbered(values));
    await this.catalog.check(...statement);
    return statement;
  }

  private list(query: ListQuery): SqlList {
    const columns = this.names.map((name) => ({ name, value: this.qualified(name) }));
    return new SqlList({ from: this.from, columns, key: this.key }, query);
  }

  private async row(statement: (select: string) => SqlStatement): Promise<RowDetail> {
    const previews = this.previews(Math.floor(ROW_BYTES / this.names.length));
    const [row] = await this.catalog.read<Result>(...statement(numbered(previews)));
    if (row === undefined) throw new NotFoundException('The row no longer exists');
    return { columns: this.names, values: previewsOf(row) };
  }

  private previews(maxBytes: number): string[] {
    return this.names.map((name) => previewSql(this.qualified(name), maxBytes));
  }

  private qualified(column: string): string {
    return `${this.from}.${quoteName(column)}`;
  }
}

/** A result is an object, so each expression needs a name of its own. */
function numbered(expressions: readonly string[]): string {
  return expressions.map((expression, at) => `${expression} AS c${at}`).join(', ');
}

function previewsOf(row: Result): ValuePreview[] {
  return Object.values(row).map(parsePreview);
}

/** An alias of the rowid, unless the table has none or its columns hide all aliases. */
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
