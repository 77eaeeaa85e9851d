/** Decides which schemas the new migrations lead to. */
import { blockingKeys, withoutUnfitKeys } from './leftover-tables.js';
import type { DeclaredSchema } from './read-schemas.js';
import {
  clauseOf,
  columnsOnlyIn,
  ENTITY_MARK,
  isRequired,
  isSameName,
  named,
  normalized,
  rowidColumn,
  usesColumn,
  without,
  withoutRowidOption,
  type Clause,
  type DependentObject,
  type SchemaModel,
  type TableModel,
} from './schema-model.js';

/**
 * The declared schema, together with everything that only a migration created.
 *
 * @param obsolete the indexes and triggers that use a dropped column
 */
export function targetSchema(
  stored: SchemaModel,
  declared: DeclaredSchema,
  obsolete: readonly DependentObject[],
): SchemaModel {
  const kept = without(stored.objects, obsolete).filter((object) => {
    const wanted = counterpart(declared.objects, object);
    if (wanted !== undefined) return normalized(wanted.sql) === normalized(object.sql);
    if (!object.isFromEntity || named(declared.unmanaged, object.name)) return true;
    return object.type !== 'view' && named(declared.tables, object.table) === undefined;
  });
  const target = {
    tables: [
      ...stored.tables.map((table) => {
        const wanted = named(declared.tables, table.name);
        if (wanted !== undefined) return targetTable(table, wanted);
        return { ...table, clauses: without(table.clauses, blockingKeys(table, stored, declared)) };
      }),
      ...declared.tables.filter(({ name }) => named(stored.tables, name) === undefined),
    ],
    objects: [...kept, ...declared.objects.filter((it) => counterpart(kept, it) === undefined)],
  };
  return withoutUnfitKeys(stored, target, declared);
}

/** The schema between `expand` and `contract`: the target, with what only the previous release needs. */
export function transitionSchema(
  stored: SchemaModel,
  target: SchemaModel,
  declared: DeclaredSchema,
  obsolete: readonly DependentObject[],
): SchemaModel {
  // Do not postpone dropping a unique index, which would reject writes of the new release.
  const isPostponed = (object: DependentObject): boolean =>
    (!object.sql.startsWith('CREATE UNIQUE') || obsolete.includes(object)) &&
    named([...target.objects, ...target.tables], object.name) === undefined;
  const transition = {
    tables: target.tables.map((table) => {
      const old = named(stored.tables, table.name) ?? table;
      return named(declared.tables, table.name) ? transitionTable(old, table) : old;
    }),
    objects: [
      ...stored.objects.filter((it) => target.objects.includes(it) || isPostponed(it)),
      ...without(target.objects, stored.objects),
    ],
  };
  return withoutUnfitKeys(stored, transition, declared);
}

export function counterpart(
  objects: readonly DependentObject[],
  { type, name }: DependentObject,
): DependentObject | undefined {
  return objects.find((it) => it.type === type && isSameName(it.name, name));
}

/** Whether both clauses are versions of one constraint. */
export function isSameConstraint(one: Clause, other: Clause): boolean {
  if (one.kind !== other.kind) return false;
  if (isSameName(one.name, other.name)) return true;
  return one.kind !== 'check' && isSameName(one.columns.join(), other.columns.join());
}

function targetTable(stored: TableModel, declared: TableModel): TableModel {
  const dropped = columnsOnlyIn(stored, declared);
  const kept = stored.clauses.filter((clause) => {
    if (declared.clauses.some((it) => satisfies(clause, it))) return true;
    if (clause.isFromEntity || usesColumn(clause, dropped)) return false;
    return !declared.clauses.some((it) => isSameConstraint(clause, it));
  });
  const isImplied = ({ kind, owner }: Clause): boolean =>
    kind === 'NOT NULL constraint' &&
    [stored, declared].every((table) => isSameName(owner, rowidColumn(table)?.name));
  const added = declared.clauses.filter(
    (clause) => !isImplied(clause) && !kept.some((it) => satisfies(it, clause)),
  );
  const columns = without(stored.columns, dropped).map((column) => {
    const { type } = named(declared.columns, column.name) ?? column;
    return normalized(type) === normalized(column.type) ? column : { ...column, type };
  });
  return {
    ...stored,
    columns: [...columns, ...columnsOnlyIn(declared, stored)],
    clauses: [...kept, ...added],
    options: targetOptions(stored, declared),
  };
}

function targetOptions(stored: TableModel, declared: TableModel): readonly string[] {
  const [has, wanted] = [withoutRowidOption(stored), withoutRowidOption(declared)];
  if (wanted === undefined) return stored.options.filter((it) => !it.startsWith(ENTITY_MARK));
  return has === undefined ? [...stored.options, wanted] : stored.options;
}

/** A handwritten constraint needs neither TypeORM's name nor the parent's columns. */
function satisfies(stored: Clause, declared: Clause): boolean {
  const { name = declared.name, reference } = stored;
  const needsName = stored.isFromEntity && declared.name !== undefined;
  return (
    stored.meaning === declared.meaning &&
    (!needsName || name === declared.name) &&
    (reference?.parentColumns ?? []).every((column, at) =>
      isSameName(column, declared.reference?.parentColumns[at]),
    )
  );
}

function transitionTable(stored: TableModel, target: TableModel): TableModel {
  const dropped = columnsOnlyIn(stored, target);
  const withoutValue = target.columns.filter(
    ({ name }) => !clauseOf(target, name, 'default') && !clauseOf(target, name, 'expression'),
  );
  // Relax the required columns that the new release has dropped, because it does not supply them.
  const relaxed = dropped.filter((column) => isRequired(stored, column));
  const isPostponed = (clause: Clause): boolean => {
    if (clause.kind === 'primary key') return false;
    if (clause.kind === 'NOT NULL constraint' && usesColumn(clause, relaxed)) return false;
    if (clause.kind === 'default' && usesColumn(clause, withoutValue)) return true;
    return usesColumn(clause, dropped);
  };
  return {
    ...target,
    columns: [
      ...stored.columns.map((column) => named(target.columns, column.name) ?? column),
      ...columnsOnlyIn(target, stored),
    ],
    clauses: [
      ...stored.clauses.filter((it) => target.clauses.includes(it) || isPostponed(it)),
      // The previous release may still write NULL.
      ...without(target.clauses, stored.clauses).filter(
        (it) => it.kind !== 'NOT NULL constraint' || !usesColumn(it, stored.columns),
      ),
    ],
  };
}
