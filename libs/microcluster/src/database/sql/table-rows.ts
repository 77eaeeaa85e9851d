/** Queries that read the rows of a table exactly: as values, or as SQL literals. */
import { isUtf8 } from 'node:buffer';
import { StoredReal, StoredText } from '@microcluster/dqlite';
import { cellLiteralSql, mapTextLiterals, quoteAlways, quoteName } from './sql-literals.js';
import type { Rowid } from './table-shape.js';

/** The columns to read from a table. */
export interface RowSelection {
  readonly table: string;
  readonly columns: readonly string[];
  readonly rowid: Rowid | undefined;
}

type Row = Readonly<Record<string, unknown>>;

/** A query, and how to convert each row of its result. */
export interface RowsQuery<Item> {
  readonly sql: string;
  readonly convert: (row: Row) => Item;
}

/** A value that keeps its storage class: text differs from a blob, and 1.0 differs from 1. */
export type StoredValue = null | number | bigint | Buffer | StoredText | StoredReal;

/** A dqlite response has room for about 500 column names (dqlite-protocol.md, "Results"). */
const MAX_VALUE_COLUMNS = 400;
/** The storage classes of this many columns fit into a 53-bit integer, at two bits each. */
const CLASSES = 26;
const TEXT = 1;
const REAL = 2;

/**
 * Reads text as bytes. The wire protocol would truncate it at a NUL character, and a copy does not need to decode it.
 *
 * @returns undefined if the table has too many columns
 */
export function storedRowsQuery(selection: RowSelection): RowsQuery<StoredValue[]> | undefined {
  const { columns } = selection;
  if (columns.length > MAX_VALUE_COLUMNS) return undefined;
  const cells = columns.map((column, at) => {
    const cell = quoteAlways(column);
    return `CASE typeof(${cell}) WHEN 'text' THEN CAST(${cell} AS BLOB) ELSE ${cell} END AS c${at}`;
  });
  const classes: string[] = [];
  for (let start = 0; start < columns.length; start += CLASSES) {
    const sum = columns.slice(start, start + CLASSES).map((column, at) => {
      const kind = `CASE typeof(${quoteAlways(column)}) WHEN 'text' THEN ${TEXT} WHEN 'real' THEN ${REAL} ELSE 0 END`;
      return `(${kind}) * ${4 ** at}`;
    });
    classes.push(`${sum.join(' + ')} AS k${classes.length}`);
  }
  const names = columns.map((_, at) => `c${at}`);
  return {
    sql: `SELECT ${[...classes, ...cells].join(', ')} ${fromClause(selection)}`,
    convert(row) {
      let kinds = 0;
      return names.map((name, at) => {
        kinds = at % CLASSES === 0 ? Number(row[`k${at / CLASSES}`]) : Math.floor(kinds / 4);
        return storedValue(row[name], kinds % 4);
      });
    },
  };
}

function storedValue(value: unknown, kind: number): StoredValue {
  if (kind === REAL) return new StoredReal(Number(value));
  if (Buffer.isBuffer(value)) return kind === TEXT ? new StoredText(value) : value;
  if (value === null || typeof value === 'number' || typeof value === 'bigint') return value;
  throw new TypeError(`Expected a stored value, got a ${typeof value}`);
}

/** Reads each row as the tuple of an INSERT, such as `(1,'a')`. */
export function tuplesQuery(selection: RowSelection): RowsQuery<string> {
  const cells = joined(selection.columns.map((column) => `(${cellLiteralSql(column)})`));
  return {
    sql: `SELECT CAST('(' || ${cells} || ')' AS BLOB) AS tuple ${fromClause(selection)}`,
    convert({ tuple }) {
      if (!Buffer.isBuffer(tuple)) throw new TypeError(`Expected a blob, got a ${typeof tuple}`);
      // In Latin-1 each byte is one character, so the literals can be found without decoding them.
      return isUtf8(tuple)
        ? tuple.toString()
        : mapTextLiterals(tuple.toString('latin1'), decodeLiteral);
    },
  };
}

/** SQLite can store any bytes as text. Text that is not valid UTF-8 must be written in hexadecimal. */
function decodeLiteral(latin1: string): string {
  const literal = Buffer.from(latin1, 'latin1');
  if (isUtf8(literal)) return literal.toString();
  const text = Buffer.from(latin1.slice(1, -1).replaceAll("''", "'"), 'latin1');
  return `CAST(X'${text.toString('hex')}' AS TEXT)`;
}

/** Reads in the table's own order, which a scan of a covering index would not preserve. */
function fromClause({ table, rowid }: RowSelection): string {
  const order = rowid === undefined ? 'NOT INDEXED' : `ORDER BY ${quoteName(rowid.name)}`;
  return `FROM ${quoteName(table)} ${order}`;
}

/**
 * Concatenates as a balanced tree. SQLite limits the depth of an expression, and a chain would copy its prefix
 * repeatedly.
 */
function joined(expressions: readonly string[]): string {
  if (expressions.length < 2) return expressions[0] ?? "''";
  const middle = expressions.length >> 1;
  return `(${joined(expressions.slice(0, middle))} || ',' || ${joined(expressions.slice(middle))})`;
}
