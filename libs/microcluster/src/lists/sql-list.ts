/** Searches, filters, sorts and pages rows in SQL. */
import { withSqlOptions, type SqlParameter } from '@microcluster/dqlite';
import type { DataSource } from 'typeorm';
import { MAX_PAUSE_MS } from './export-list.js';
import {
  LIST_PAGE_SIZE,
  listColumn,
  numberIn,
  type ListFilter,
  type ListPage,
  type ListQuery,
} from './list-query.js';

export interface SqlListColumn {
  readonly name: string;
  /** The expression that the search and the filters compare. */
  readonly value: string;
  /** The text that users see, if it differs from the value. The search and the filters match both. */
  readonly shown?: string | undefined;
  /** The expression to sort by. Default: `value`. */
  readonly sort?: string | undefined;
}

export type SqlStatement = readonly [sql: string, parameters: readonly SqlParameter[]];

export interface SqlListSource {
  /** A table or view. Qualify the columns with it, because `ORDER BY` prefers a result column of the same name. */
  readonly from: string;
  /** The condition of all rows, with `?` for each parameter. */
  readonly where?: SqlStatement | undefined;
  readonly columns: readonly SqlListColumn[];
  /** The `ORDER BY` terms of a list that the user has not sorted. They precede the key. */
  readonly order?: readonly string[] | undefined;
  /** The expressions that identify a row, and order equal rows. A view has none. */
  readonly key: readonly string[];
}

type Bind = (value: string | number | bigint) => string;

/** The statements of one query. Its methods throw MicroclusterError 400 if the query names an unknown column. */
export class SqlList {
  constructor(
    private readonly source: SqlListSource,
    private readonly query: ListQuery,
  ) {}

  /** Selects all matching rows in their order. */
  all(select: string): SqlStatement {
    const [from, parameters] = this.matching();
    return [`SELECT ${select} ${from}${this.orderBy()}`, parameters];
  }

  /** Selects the rows of the page. */
  slice(select: string, limit: number = LIST_PAGE_SIZE): SqlStatement {
    const { from, key } = this.source;
    const [all, parameters] = this.all(key.join(', ') || select);
    const page = `${all} LIMIT ${limit} OFFSET ${this.query.offset}`;
    if (key.length === 0) return [page, parameters];
    const sql = `SELECT ${select} FROM ${from} WHERE (${key.join(', ')}) IN (${page})`;
    return [`${sql}${this.orderBy()}`, parameters];
  }

  /** Reads the page, and counts the matching rows. */
  async page<Row>(
    select: string,
    read: <Result>(...statement: SqlStatement) => Promise<Result[]>,
  ): Promise<ListPage<Row>> {
    const { offset } = this.query;
    const rows = await read<Row>(...this.slice(select));
    const page = { rows, total: offset + rows.length, offset, limit: LIST_PAGE_SIZE };
    const isLast = rows.length < LIST_PAGE_SIZE && (rows.length > 0 || offset === 0);
    if (isLast) return page;
    const [from, parameters] = this.matching();
    const [count] = await read<{ total: number }>(`SELECT count(*) AS total ${from}`, parameters);
    return { ...page, ...count };
  }

  /** A statement without parameters for the same page, for people to read. */
  describe(select: string): string {
    const from = this.fromWhere((value) =>
      typeof value === 'string' ? `'${value.replaceAll("'", "''")}'` : String(value),
    );
    return `SELECT ${select} ${from}${this.orderBy()} LIMIT ${LIST_PAGE_SIZE} OFFSET ${this.query.offset}`;
  }

  private matching(): SqlStatement {
    const parameters = [...(this.source.where?.[1] ?? [])];
    const from = this.fromWhere((value) => {
      parameters.push(value);
      return '?';
    });
    return [from, parameters];
  }

  private fromWhere(bind: Bind): string {
    const { from, where, columns } = this.source;
    const { search, filters } = this.query;
    const conditions = [
      ...(where === undefined ? [] : [where[0]]),
      ...filters.map((filter) => condition(listColumn(columns, filter.column), filter, bind)),
      ...(search === '' ? [] : [contains(columns, search, bind)]),
    ];
    return `FROM ${from}${conditions.length === 0 ? '' : ` WHERE (${conditions.join(') AND (')})`}`;
  }

  private orderBy(): string {
    const { columns, order = [], key } = this.source;
    const { sort } = this.query;
    let terms = [...order, ...key];
    if (sort !== undefined) {
      const column = listColumn(columns, sort.column);
      // The key has the same direction, so that an index on the column serves both directions.
      terms = [column.sort ?? column.value, ...key].map(
        (it) => `${it} ${sort.order.toUpperCase()}`,
      );
    }
    return terms.length === 0 ? '' : ` ORDER BY ${terms.join(', ')}`;
  }
}

function condition(column: SqlListColumn, { operator, value }: ListFilter, bind: Bind): string {
  if (operator === 'contains') return contains([column], value, bind);
  if (operator === 'is') return equals(column, value, bind);
  if (operator === 'not') return `(${equals(column, value, bind)}) IS NOT 1`;
  const sign = operator === 'min' ? '>=' : '<=';
  const number = numberIn(value);
  const asNumber = number === undefined ? '0' : `${column.value} ${sign} ${bind(number)}`;
  const asText = `substr(${column.value}, 1, ${Array.from(value).length}) ${sign} ${bind(value)}`;
  return `iif(typeof(${column.value}) IN ('integer', 'real'), ${asNumber}, ${asText})`;
}

function equals({ value, shown }: SqlListColumn, text: string, bind: Bind): string {
  const number = numberIn(text);
  return [
    `${value} = ${bind(text)}`,
    ...(text === '' ? [`${value} IS NULL`] : []),
    // A text column would convert the number, so that `007` would match `7`.
    ...(number === undefined ? [] : [`${value} = ${bind(number)} AND typeof(${value}) <> 'text'`]),
    ...(shown === undefined ? [] : [`${shown} = ${bind(text)}`]),
  ].join(' OR ');
}

function contains(columns: readonly SqlListColumn[], text: string, bind: Bind): string {
  const needsGlob = /[^\p{ASCII}\P{Cased}]/u.test(text);
  const pattern = needsGlob
    ? `*${text.replaceAll(/[\p{Cased}*?[]/gu, bothCases)}*`
    : `%${text.replaceAll(/[%_\\]/g, String.raw`\$&`)}%`;
  const matches = (it: string): string =>
    needsGlob ? `${it} GLOB ${bind(pattern)}` : String.raw`${it} LIKE ${bind(pattern)} ESCAPE '\'`;
  const texts = columns.flatMap(({ value, shown }) => [value, ...(shown ? [shown] : [])]);
  return texts.map(matches).join(' OR ') || '0';
}

/** A `GLOB` set. It leaves out a case that has several letters, such as the `SS` of `ß`. */
function bothCases(letter: string): string {
  const upper = letter.toUpperCase();
  const cases = new Set([letter, letter.toLowerCase(), upper, upper.toLowerCase()]);
  return `[${[...cases].filter((it) => it.length === letter.length).join('')}]`;
}

/** Yields the rows of one statement, as fast as the caller takes them. */
export async function* streamRows<Row>(
  dataSource: DataSource,
  [sql, parameters]: SqlStatement,
  signal: AbortSignal,
): AsyncGenerator<Row> {
  const runner = dataSource.createQueryRunner();
  try {
    const options = {
      signal,
      deadlineMs: MAX_PAUSE_MS,
      consistency: 'linearizable',
    } as const;
    yield* await withSqlOptions(options, () => runner.stream(sql, [...parameters]));
  } finally {
    await runner.release();
  }
}
