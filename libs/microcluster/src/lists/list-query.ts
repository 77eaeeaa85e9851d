/** The search, filters, order and page that a request asks of a list. */
import { badRequest } from '../errors/microcluster-error.js';

/** The number of rows on a page. */
export const LIST_PAGE_SIZE = 50;
const MAX_TEXT_LENGTH = 200;
const MAX_FILTERS = 10;
const OPERATORS = ['contains', 'is', 'not', 'min', 'max'] as const;

export interface ListFilter {
  readonly column: string;
  /**
   * `contains` ignores case. `is` and `not` compare exactly, and their empty value also stands for NULL. `min` and `max`
   * are inclusive, and a text counts as equal to them if it starts with their value, so a date includes its times.
   */
  readonly operator: (typeof OPERATORS)[number];
  readonly value: string;
}

export interface ListSort {
  readonly column: string;
  readonly order: 'asc' | 'desc';
}

export interface ListQuery {
  /** A text that one of the columns must contain in any case, or `''`. */
  readonly search: string;
  /** A row must match all of them. */
  readonly filters: readonly ListFilter[];
  /** `undefined` selects the list's own order. */
  readonly sort: ListSort | undefined;
  readonly offset: number;
}

export interface ListPage<Row> {
  readonly rows: readonly Row[];
  /** The number of rows that match the search and the filters. */
  readonly total: number;
  readonly offset: number;
  /** The number of rows on a full page. */
  readonly limit: number;
}

/**
 * Reads `search`, `sort`, `order`, `offset`, and filters such as `contains.name=db`. It ignores other parameters.
 *
 * @throws MicroclusterError 400
 */
export function parseListQuery(parameters: URLSearchParams): ListQuery {
  const offset = parameters.get('offset') ?? '0';
  const order = parameters.get('order') ?? 'asc';
  const column = parameters.get('sort');
  if (!/^\d{1,15}$/.test(offset)) throw badRequest('Invalid offset: use a whole number from 0');
  if (order !== 'asc' && order !== 'desc') throw badRequest('Invalid order: use asc or desc');
  const filters = [...parameters].filter(([name]) => name.includes('.')).map(parseFilter);
  if (filters.length > MAX_FILTERS) throw badRequest(`Use at most ${MAX_FILTERS} filters`);
  return {
    search: checkedText('search', parameters.get('search')?.trim() ?? ''),
    filters,
    sort: column === null ? undefined : { column, order },
    offset: Number(offset),
  };
}

function parseFilter([name, value]: readonly [string, string]): ListFilter {
  const operator = OPERATORS.find((candidate) => name.startsWith(`${candidate}.`));
  if (operator === undefined) {
    throw badRequest(`Invalid filter: start its name with one of ${OPERATORS.join(', ')}`);
  }
  return { column: name.slice(operator.length + 1), operator, value: checkedText('filter', value) };
}

function checkedText(what: string, text: string): string {
  if (text.length <= MAX_TEXT_LENGTH && !text.includes('\0')) return text;
  throw badRequest(`Invalid ${what}: use at most ${MAX_TEXT_LENGTH} characters, and no NUL`);
}

/** @throws MicroclusterError 400 if the list has no such column */
export function listColumn<Column extends { readonly name: string }>(
  columns: readonly Column[],
  name: string,
): Column {
  const column = columns.find((candidate) => candidate.name === name);
  if (column !== undefined) return column;
  const shown = JSON.stringify(name.slice(0, MAX_TEXT_LENGTH));
  throw badRequest(`There is no column ${shown} to sort or filter by`);
}

/** The number that a user has typed, such as `8,005`. An integer of 64 bits keeps all its digits. */
export function numberIn(text: string): number | bigint | undefined {
  if (!/^-?(?:\d+|\d{1,3}(?:,\d{3})+)(?:\.\d+)?(?:e[+-]?\d{1,2})?$/i.test(text)) return undefined;
  const plain = text.replaceAll(',', '');
  const integer = /^-?\d+$/.test(plain) ? BigInt(plain) : undefined;
  return integer !== undefined && BigInt.asIntN(64, integer) === integer ? integer : Number(plain);
}
