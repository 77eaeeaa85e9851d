/** Warns the developer of what a migration deletes or changes, and of where it depends on the existing rows. */
import { clauseLabel, label } from './describe-changes.js';
import { leftoverTables, unfitKeys } from './leftover-tables.js';
import type { DeclaredSchema } from './read-schemas.js';
import {
  clauseOf,
  columnsOnlyIn,
  commonTables,
  isRequired,
  isSameName,
  named,
  usesColumn,
  without,
  type Clause,
  type SchemaModel,
  type TableModel,
} from './schema-model.js';
import { replacementOfNull } from './schema-statements.js';
import { counterpart, isSameConstraint } from './target-schema.js';

/** Describes each foreign key whose existing values then refer to other rows. */
export function describeRedirections(from: SchemaModel, to: SchemaModel): string[] {
  return commonTables(from, to).flatMap(([old, table]) =>
    without(table.clauses, old.clauses).flatMap((clause) => {
      const before = old.clauses.find(
        (it) => it.reference && isSameConstraint(it, clause),
      )?.reference;
      const { reference, columns } = clause;
      if (before === undefined || reference === undefined) return [];
      const isSame =
        isSameName(before.parent, reference.parent) &&
        before.parentColumns.every((name, at) => isSameName(name, reference.parentColumns[at]));
      const listed = (owner: string, names: readonly string[]): string =>
        names.map((it) => label(owner, it)).join(', ');
      return isSame
        ? []
        : `The existing values of ${listed(table.name, columns)} then refer to ${listed(reference.parent, reference.parentColumns)}, and so to other rows.`;
    }),
  );
}

export function describeRisks(from: SchemaModel, to: SchemaModel): string[] {
  const lost = from.objects.filter((it) => !it.isFromEntity && !counterpart(to.objects, it));
  return [
    ...commonTables(from, to).flatMap((pair) => tableRisks(...pair)),
    ...without(to.objects, from.objects)
      .filter(({ table, sql }) => sql.startsWith('CREATE UNIQUE') && named(from.tables, table))
      .map(
        ({ name, table }) =>
          `The migration fails if existing rows of ${label(table)} violate the unique index ${label(name)}.`,
      ),
    ...lost.map(({ type, name }) => lostWithColumn(`The ${type} ${label(name)}`)),
  ];
}

/** The columns in which a release does not expect the NULL that the other one can write. */
export function describeNulls(
  release: string,
  expected: SchemaModel,
  transition: SchemaModel,
): string[] {
  return commonTables(expected, transition).flatMap(([table, actual]) =>
    without(table.clauses, actual.clauses)
      .filter(({ kind }) => kind === 'NOT NULL constraint')
      .map(
        ({ owner = '' }) =>
          `During the upgrade, ${release} can read NULL from ${label(table.name, owner)}.`,
      ),
  );
}

export function describeUnfitKeys(
  stored: SchemaModel,
  target: SchemaModel,
  declared: DeclaredSchema,
): string[] {
  return leftoverTables(stored, declared).flatMap((table) =>
    unfitKeys(table, stored, target).map(
      (key) =>
        `The migration drops ${clauseLabel(table, key)}, because the key of ${label(key.reference?.parent ?? '')} ` +
        `changes. No entity describes ${label(table.name)}, and its rows stay until you drop it in a migration of your own.`,
    ),
  );
}

function tableRisks(from: TableModel, to: TableModel): string[] {
  const [added, dropped] = [columnsOnlyIn(to, from), columnsOnlyIn(from, to)];
  const gained = without(to.clauses, from.clauses);
  const filled = to.columns.filter((it) => !added.includes(it) || clauseOf(to, it.name, 'default'));
  const canFail = (clause: Clause): boolean => {
    const { kind, owner = '', meaning } = clause;
    if (named(added, owner) || from.clauses.some((it) => it.meaning === meaning)) return false;
    const members = clauseOf(from, owner, 'enum check')?.members;
    if (members?.every((member) => clause.members?.includes(member))) return false;
    if (kind === 'NOT NULL constraint') return !clauseOf(to, owner, 'default');
    return !['default', 'collation', 'expression'].includes(kind) && usesColumn(clause, filled);
  };
  const nowComputed = from.columns.filter(
    ({ name }) => clauseOf(to, name, 'expression') && !clauseOf(from, name, 'expression'),
  );
  const nowFilled = from.columns.filter(({ name }) => replacementOfNull(from, to, name));
  const ignoresCase = gained.some(
    ({ kind, owner = '', sql }) =>
      kind === 'collation' && /nocase/i.test(sql) && !named(added, owner),
  );
  return [
    ...nowFilled.map(({ name }) => `The default replaces NULL in ${label(to.name, name)}.`),
    ...(ignoresCase
      ? [`The migration fails if unique values in ${label(to.name)} differ only in letter case.`]
      : []),
    ...dropped.map(({ name }) => `Dropping the column ${label(to.name, name)} deletes its data.`),
    ...nowComputed.map(
      ({ name }) => `Computed values replace the data in ${label(to.name, name)}.`,
    ),
    ...added
      .filter((column) => isRequired(to, column))
      .map(
        ({ name }) =>
          `The new column ${label(to.name, name)} is NOT NULL and has no default, so the migration fails if the ` +
          "table has rows. Add a value to the migration's INSERT, or delete the migration and make the column " +
          'nullable or give it a default.',
      ),
    ...gained
      .filter(canFail)
      .map((it) => `The migration fails if an existing row violates ${clauseLabel(to, it)}.`),
    ...from.clauses
      .filter((it) => !it.isFromEntity && usesColumn(it, dropped))
      .map(({ sql }) => lostWithColumn(`${sql} of ${label(to.name)}`)),
  ];
}

function lostWithColumn(subject: string): string {
  return `${subject} uses a dropped column, and is dropped with it. If you still need it, create a new version in the migration.`;
}
