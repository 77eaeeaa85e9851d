/** The rows of a `list()` that searches and pages them itself. */
import { LIST_PAGE_SIZE } from '@microcluster/nest/lists';
import { ConflictException } from '@nestjs/common';
import type { ConsoleRows } from './decorators.js';
import type { RowSource, SourceContext } from './row-source.js';

/** The `limit` when all rows are read. */
const CHUNK_ROWS = 5_000;
/** The part of a chunk that the next one reads again, so that deleted rows do not make it skip others. */
const OVERLAP = 0.1;
const MAX_PASSES = 3;

/** Calls `list()` with the same query for other rows. */
export type ListAgain = (offset: number, limit: number) => Promise<ConsoleRows<object>>;

export function pagedSource(
  { rows, total }: ConsoleRows<object>,
  listAgain: ListAgain,
  context: SourceContext,
): RowSource {
  const columns = context.columnsOf(rows);
  return {
    columns: columns.map(({ sortable = false, filterable = false, ...column }) => ({
      ...column,
      sortable,
      filterable,
    })),
    page: async ({ offset }) => ({
      rows: rows.slice(0, LIST_PAGE_SIZE),
      total,
      offset,
      limit: LIST_PAGE_SIZE,
    }),
    all: () => (rows.length >= total ? rows : eachOnce(listAgain, total, context)),
    candidates: async () => rows,
  };
}

/**
 * The calls of `list()` share no snapshot, so rows can move between them. A row that has moved into the part that was
 * already read is missing from the count, and the next pass finds it.
 *
 * @throws ConflictException if rows are still missing after the last pass
 */
async function* eachOnce(
  listAgain: ListAgain,
  firstTotal: number,
  { keyOf, misuse }: SourceContext,
): AsyncGenerator<object> {
  const seen = new Set<string | null>();
  for (let pass = 0; pass < MAX_PASSES; pass += 1) {
    const before = seen.size;
    let total = firstTotal;
    for (let offset = 0; offset < total;) {
      const chunk = await listAgain(offset, CHUNK_ROWS);
      const keys = chunk.rows.map(keyOf);
      if (!keys.includes(null) && new Set(keys).size < keys.length) {
        throw misuse('several rows have the same key; set "key" to a unique property');
      }
      yield* chunk.rows.filter((_, at) => keys[at] === null || !seen.has(keys[at] ?? null));
      for (const key of keys) seen.add(key);
      total = chunk.total;
      if (keys.length === 0 || offset + keys.length >= total) break;
      offset += Math.ceil(keys.length * (seen.has(null) ? 1 : 1 - OVERLAP));
    }
    // Rows without a key cannot be recognized. If a pass finds nothing new, the total is an estimate.
    if (seen.has(null) || seen.size === before || seen.size >= Math.min(firstTotal, total)) return;
  }
  throw new ConflictException(
    'The rows change their order faster than they can be read. Sort them by a column that does not change',
  );
}
