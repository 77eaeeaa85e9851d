/** Searches, filters, sorts and pages the rows of an array, as `sql-list.ts` does in SQL. */
import {
  LIST_PAGE_SIZE,
  listColumn,
  numberIn,
  type ListFilter,
  type ListPage,
  type ListQuery,
} from './list-query.js';

type Value = string | number | bigint | null;

export interface ArrayListColumn<Row> {
  readonly name: string;
  readonly value: (row: Row) => Value;
  /** The text that users see, if it differs from the value. The search and the filters match both. */
  readonly shown?: ((row: Row) => string) | undefined;
}

type Test<Row> = (row: Row) => boolean;

/**
 * The rows that match the query, in its order.
 *
 * @throws MicroclusterError 400 if the query names an unknown column
 */
export function matchingRows<Row>(
  rows: readonly Row[],
  columns: readonly ArrayListColumn<Row>[],
  { search, filters, sort }: ListQuery,
): Row[] {
  const tests = filters.map((filter) => testOf(listColumn(columns, filter.column), filter));
  if (search !== '') tests.push(contains(columns, search));
  const found = rows.filter((row) => tests.every((test) => test(row)));
  if (sort === undefined) return found;
  const { value } = listColumn(columns, sort.column);
  const texts = new Intl.Collator('en', { numeric: true });
  const sorted = found
    .map((row) => ({ row, key: value(row) }))
    .toSorted(({ key: a }, { key: b }) => compare(a, b, texts))
    .map(({ row }) => row);
  return sort.order === 'asc' ? sorted : sorted.toReversed();
}

/** The page of `rows` that starts at `offset`. */
export function pageOfRows<Row>(rows: readonly Row[], offset: number): ListPage<Row> {
  const limit = LIST_PAGE_SIZE;
  return { rows: rows.slice(offset, offset + limit), total: rows.length, offset, limit };
}

function testOf<Row>(
  column: ArrayListColumn<Row>,
  { operator, value: text }: ListFilter,
): Test<Row> {
  if (operator === 'contains') return contains([column], text);
  const number = numberIn(text);
  return (row) => {
    const value = column.value(row);
    if (operator === 'is' || operator === 'not') {
      const isEqual = isNumber(value)
        ? number !== undefined && value >= number && value <= number
        : (value ?? '') === text;
      return (isEqual || column.shown?.(row) === text) === (operator === 'is');
    }
    const [own, bound] = isNumber(value) ? [value, number] : [value?.slice(0, text.length), text];
    if (own === undefined || bound === undefined) return false;
    return operator === 'min' ? own >= bound : own <= bound;
  };
}

function contains<Row>(columns: readonly ArrayListColumn<Row>[], text: string): Test<Row> {
  const pattern = new RegExp(RegExp.escape(text), 'iu');
  const matches = (value: Value = null): boolean => value !== null && pattern.test(String(value));
  return (row) => columns.some(({ value, shown }) => matches(value(row)) || matches(shown?.(row)));
}

/** As in SQLite, NULL precedes the numbers, and they precede the texts. */
function compare(a: Value, b: Value, texts: Intl.Collator): number {
  if (isNumber(a) && isNumber(b)) return Number(a > b) - Number(a < b);
  if (typeof a === 'string' && typeof b === 'string') return texts.compare(a, b);
  const rank = (value: Value): number => Number(value !== null) + Number(typeof value === 'string');
  return rank(a) - rank(b);
}

function isNumber(value: Value): value is number | bigint {
  return typeof value === 'number' || typeof value === 'bigint';
}
