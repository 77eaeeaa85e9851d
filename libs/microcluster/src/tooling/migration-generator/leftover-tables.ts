/** A table that no entity describes keeps its rows, but loses the foreign keys that would hinder the application. */
import { following, itemsOf, nameOf, parseSql } from '@microcluster/dqlite/internal';
import { foreignKeyId } from '../../database/migrations/expand-check/constraint-changes.js';
import { affinity } from '../../database/migrations/expand-check/expressions.js';
import { foldName } from '../../database/sql/sql-literals.js';
import type { DeclaredSchema } from './read-schemas.js';
import {
  blocksDeletes,
  isSameName,
  named,
  without,
  type Clause,
  type SchemaModel,
  type TableModel,
} from './schema-model.js';

export function leftoverTables({ tables }: SchemaModel, declared: DeclaredSchema): TableModel[] {
  return tables.filter(({ name }) => !named([...declared.tables, ...declared.unmanaged], name));
}

/** The foreign keys that the target lacks, as `acceptedConstraints` names them. */
export function leftoverConstraints(
  stored: SchemaModel,
  target: SchemaModel,
  declared: DeclaredSchema,
): string[] {
  return leftoverTables(stored, declared).flatMap(({ name, clauses }) =>
    without(clauses, named(target.tables, name)?.clauses ?? []).map(({ columns }) =>
      foreignKeyId(name, columns),
    ),
  );
}

/** The application can no longer delete the rows that block its other deletes. */
export function blockingKeys(
  table: TableModel,
  stored: SchemaModel,
  declared: DeclaredSchema,
): Clause[] {
  const leftovers = leftoverTables(stored, declared);
  const losesRows = (name: string, others: readonly TableModel[]): boolean => {
    const parent = named(others, name);
    if (parent === undefined) return named(leftovers, name) === undefined;
    return parent.clauses.some(
      ({ reference }) =>
        reference?.onDelete === 'CASCADE' && losesRows(reference.parent, without(others, [parent])),
    );
  };
  if (!leftovers.includes(table)) return [];
  return table.clauses.filter(
    (it) =>
      it.isFromEntity && blocksDeletes(it) && losesRows(it.reference?.parent ?? '', leftovers),
  );
}

export function withoutUnfitKeys(
  from: SchemaModel,
  to: SchemaModel,
  declared: DeclaredSchema,
): SchemaModel {
  const leftovers = leftoverTables(to, declared);
  const tables = to.tables.map((it) =>
    leftovers.includes(it) ? { ...it, clauses: without(it.clauses, unfitKeys(it, from, to)) } : it,
  );
  return { ...to, tables };
}

/** The foreign keys of `table` that refer to a key which `to` removes or changes. */
export function unfitKeys(table: TableModel, from: SchemaModel, to: SchemaModel): Clause[] {
  return table.clauses.filter((clause) => {
    const key = referencedKey(clause, from);
    return key !== undefined && key !== referencedKey(clause, to);
  });
}

/** Identifies the names and affinities of the columns that a foreign key refers to, if they are a unique key. */
function referencedKey({ reference }: Clause, schema: SchemaModel): string | undefined {
  const parent = reference && named(schema.tables, reference.parent);
  if (reference === undefined || parent === undefined) return undefined;
  const identify = (names: readonly string[]): string =>
    names
      .map(
        (it) => `${foldName(it)} ${affinity(named(parent.columns, it)?.type.toLowerCase() ?? '')}`,
      )
      .sort()
      .join();
  const keys = (kind: Clause['kind']): (readonly string[])[] =>
    parent.clauses.filter((it) => it.kind === kind).map(({ columns }) => columns);
  if (reference.parentColumns.length === 0) return keys('primary key').map(identify)[0];
  const indexes = schema.objects
    .filter(({ table, sql }) => isSameName(table, parent.name) && sql.startsWith('CREATE UNIQUE'))
    .map(({ sql }) => following(parseSql(sql), 'ON'))
    // Skip partial indexes, which a foreign key cannot refer to.
    .filter((nodes) => following(nodes, 'WHERE').length === 0)
    .map(([, list]) => itemsOf(list).map(([column]) => nameOf(column)));
  return [...keys('primary key'), ...keys('unique constraint'), ...indexes]
    .map(identify)
    .find((key) => key === identify(reference.parentColumns));
}
