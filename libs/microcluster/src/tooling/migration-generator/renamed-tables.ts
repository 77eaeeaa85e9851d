/** A renamed entity looks like a removed one and a new one. The old table stays, so a guess needs only a warning. */
import { impliedFormat } from '@microcluster/dqlite/internal';
import { foldName } from '../../database/sql/sql-literals.js';
import { label, newTables } from './describe-changes.js';
import { leftoverTables } from './leftover-tables.js';
import type { DeclaredSchema } from './read-schemas.js';
import { typeFamily } from './renames.js';
import {
  clauseOf,
  columnsOnlyIn,
  named,
  without,
  type Column,
  type SchemaModel,
  type TableModel,
} from './schema-model.js';
import type { NewTree } from './tree-changes.js';

/** Pairs each new table with the tables without an entity that it resembles most. */
export function describeRenamedTables(
  stored: SchemaModel,
  declared: DeclaredSchema,
  trees: readonly NewTree[],
): string[] {
  const leftovers = leftoverTables(stored, declared);
  const otherColumns = without(stored.tables, leftovers).flatMap(({ columns }) => columns);
  const pairs = newTables(stored, declared)
    .filter(({ name }) => !trees.some((it) => it.backfill && it.structure === label(name)))
    .flatMap((table) =>
      leftovers.map((old) => ({ old, table, distance: distanceOf(old, table, otherColumns) })),
    )
    .filter(({ distance }) => distance < Infinity);
  return pairs
    .filter(({ old, table, distance }) =>
      pairs.every((it) => it.distance >= distance || (it.old !== old && it.table !== table)),
    )
    .map(
      ({ old, table }) =>
        `The new table ${label(table.name)} starts empty, and looks like a rename of ${label(old.name)}. ` +
        `To keep the rows, delete this migration and generate it with --rename ${old.name}=${table.name}.` +
        (/^(.+),\1$/.test(joinedTables(old))
          ? ' If you have moved @JoinTable() to the other side, also swap the two values in each row.'
          : ''),
    );
}

/**
 * The number of columns that a rename would also rename, add or drop. Infinite if the tables look unrelated.
 *
 * @param otherColumns those of the tables that still have an entity
 */
function distanceOf(old: TableModel, table: TableModel, otherColumns: readonly Column[]): number {
  const [dropped, added] = [columnsOnlyIn(old, table), columnsOnlyIn(table, old)];
  if (dropped.length === 0) return added.length;
  const [joined, joins] = [joinedTables(old), joinedTables(table)];
  if (joined !== '' || joins !== '') return joined === joins ? 0 : Infinity;
  const unpaired = [...added];
  for (const column of dropped) {
    const at = unpaired.findIndex((it) => typeFamily(it) === typeFamily(column));
    if (at !== -1) unpaired.splice(at, 1);
  }
  const renamed = added.length - unpaired.length;
  const others = dropped.length - renamed + unpaired.length;
  // Compare only distinctive columns. Unrelated tables also share their key, their timestamps and a base class.
  const distinctive = without(old.columns, dropped).filter(
    ({ name, type }) =>
      !clauseOf(old, name, 'primary key') &&
      impliedFormat(type) !== 'datetime' &&
      !named(otherColumns, name),
  );
  return Math.max(renamed, others) <= Math.max(distinctive.length, 1) ? renamed + others : Infinity;
}

/** Empty unless every column of the table belongs to a foreign key. */
function joinedTables({ columns, clauses }: TableModel): string {
  const keys = clauses.flatMap(({ reference }) => reference ?? []);
  const isJunction = columns.every(({ name }) => keys.some((key) => key.columns.includes(name)));
  return isJunction
    ? keys
        .map(({ parent }) => foldName(parent))
        .sort()
        .join()
    : '';
}
