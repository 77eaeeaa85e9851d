/** Measures the tables. SQLite stores no sizes, so this visits every page of the database. */
import { NotImplementedException } from '@nestjs/common';
import type { Catalog } from './catalog.js';
import type { TableSizes } from './data.types.js';

const MAX_TABLES = 8;
/**
 * It counts pages, because the `pgsize` of `dbstat` is wrong on dqlite. The `aggregate` mode would read a whole table in
 * one step, which a deadline cannot interrupt.
 */
const SIZES = `SELECT tbl_name AS name, page_size * sum((SELECT count(*) FROM dbstat WHERE dbstat.name = tree.name)) AS bytes
  FROM sqlite_master AS tree, pragma_page_size WHERE rootpage > 0 GROUP BY tbl_name`;
const TOTALS = `SELECT page_count * page_size AS total, freelist_count * page_size AS free,
  sqlite_compileoption_used('ENABLE_DBSTAT_VTAB') AS measurable
  FROM pragma_page_count, pragma_freelist_count, pragma_page_size`;

/** @throws NotImplementedException if the leader's SQLite lacks `dbstat` */
export async function readSizes(catalog: Catalog): Promise<TableSizes> {
  const [totals] = await catalog.inspect<{ total: number; free: number; measurable: number }>(
    TOTALS,
  );
  if (!totals?.measurable) {
    throw new NotImplementedException(
      "The leader's SQLite was built without dbstat, which measures tables",
    );
  }
  const sizes = new Map<string, number>();
  for (const { name, bytes } of await catalog.inspect<{ name: string; bytes: number }>(SIZES)) {
    const owner = ownerOf(catalog, name);
    if (owner !== undefined) sizes.set(owner, (sizes.get(owner) ?? 0) + bytes);
  }
  const tables = Array.from(sizes, ([name, bytes]) => ({ name, bytes }))
    .toSorted((a, b) => b.bytes - a.bytes)
    .slice(0, MAX_TABLES);
  const { total, free } = totals;
  return { tables, other: tables.reduce((rest, { bytes }) => rest - bytes, total - free), free };
}

/** A virtual table keeps its data in shadow tables, such as `search_data` for `search`. */
function ownerOf({ tables }: Catalog, stored: string): string | undefined {
  const prefix = stored.replace(/_[^_]+$/, '');
  const owner =
    tables.find(({ name }) => name === stored) ??
    tables.find(({ name, type }) => type === 'virtual' && name === prefix);
  return owner?.name;
}
