/** The rows of a `list()` that searches and pages them itself. */
import { LIST_PAGE_SIZE } from '@microcluster/nest/lists';
import { ConflictException } from '@nestjs/common';
import type { ConsoleRows } from './decorators.js';
import type { RowSource, SourceContext } from './row-source.js';

/** The `limit` when all rows are read. */
const CHUNK_ROWS = 5_000;
const MAX_PASSES = 3;

/** Calls `list()` with the same query for other rows. */
export type ListAgain = (offset: number, limit: number) => Promise<ConsoleRows<object>>;

/** Yields rows, and returns their number and the total of each call. */
type Scan = AsyncGenerator<object, { count: number; totals: number[] }>;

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
    async *all() {
      const { count, totals } = yield* scan();
      if (totals.some((it) => count >= it)) return;
      throw new ConflictException(
        `The application has returned only ${count} of ${totals.at(-1)} rows. Narrow the list, or sort it by a column that does not change`,
      );
    },
    candidates: async () => rows,
    scan,
  };

  async function* scan(): Scan {
    if (rows.length < total) return yield* eachOnce(listAgain, context);
    yield* rows;
    return { count: rows.length, totals: [total] };
  }
}

/**
 * The calls of `list()` share no snapshot, so a row can move into the part that was already read, by itself or because
 * others were deleted. Inserts can hide that in the total, so only a pass without a new row shows that none is missing.
 */
async function* eachOnce(listAgain: ListAgain, { keyOf, misuse }: SourceContext): Scan {
  const seen = new Set<string | null>();
  const totals: number[] = [];
  let count = 0;
  for (let pass = 1; pass <= MAX_PASSES; pass += 1) {
    const before = count;
    for await (const { rows, total } of chunksOf(listAgain)) {
      const keys = rows.map(keyOf);
      if (!keys.includes(null) && new Set(keys).size < keys.length) {
        throw misuse('several rows have the same key; set "key" to a unique property');
      }
      const unseen = rows.filter((_, at) => keys[at] === null || !seen.has(keys[at] ?? null));
      yield* unseen;
      count += unseen.length;
      for (const key of keys) seen.add(key);
      totals.push(total);
    }
    const isSingleCall = totals.length === 1;
    // Another pass would repeat the rows that have no key.
    if (count === before || isSingleCall || seen.has(null)) break;
  }
  return { count, totals };
}

/** Each offset is a multiple of the limit, also if `list()` returns fewer rows than it is asked for. */
async function* chunksOf(listAgain: ListAgain): AsyncGenerator<ConsoleRows<object>> {
  let chunk = await listAgain(0, CHUNK_ROWS);
  const limit = chunk.rows.length;
  yield chunk;
  for (let offset = limit; chunk.rows.length > 0 && offset < chunk.total; offset += limit) {
    chunk = await listAgain(offset, limit);
    yield chunk;
  }
}
