/** Describes the difference between two schemas, and its risks, to the developer. */
import { quoteAlways } from '../sql/sql-literals.js';
import type { DeclaredSchema } from './read-schemas.js';
import {
  clauseOf,
  columnsOnlyIn,
  commonTables,
  isRequired,
  named,
  usesColumn,
  without,
  type Clause,
  type SchemaModel,
  type TableModel,
} from './schema-model.js';
import { counterpart, isSameConstraint } from './target-schema.js';

/** The number of decimal digits that a REAL always keeps. */
const REAL_DIGITS = 15;

/** Each change is a clause, such as `add the column "notes"."due"`. */
export function describeChanges(from: SchemaModel, to: SchemaModel): string[] {
  const objects = [
    ...without(to.objects, from.objects).map((it) => ({
      ...it,
      verb: counterpart(from.objects, it) ? 'change' : 'create',
    })),
    ...from.objects
      .filter((it) => !counterpart(to.objects, it))
      .map((it) => ({ ...it, verb: 'drop' })),
  ];
  return [
    ...newTables(from, to).map(({ name }) => `create the table ${label(name)}`),
    ...commonTables(from, to).flatMap((pair) => tableChanges(...pair)),
    ...objects.map(
      ({ verb, type, name, table }) =>
        `${verb} the ${type} ${label(name)}${type === 'view' ? '' : ` on ${label(table)}`}`,
    ),
  ];
}

/** What the change deletes, and where it depends on the existing rows. */
export function describeRisks(from: SchemaModel, to: SchemaModel): string[] {
  const lost = from.objects.filter((it) => !it.isFromEntity && !counterpart(to.objects, it));
  return [
    ...commonTables(from, to).flatMap((pair) => tableRisks(...pair)),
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

/** What stays in the database although no entity declares it. The developer may have expected a drop. */
export function describeUndeclared(target: SchemaModel, declared: DeclaredSchema): string[] {
  const known = [...declared.tables, ...declared.objects, ...declared.unmanaged];
  return [
    ...target.tables
      .filter(({ name }) => !named(known, name))
      .map(({ name }) => `the table ${label(name)}`),
    ...target.objects
      .filter(({ type, table }) => type === 'index' && named(declared.tables, table))
      .filter(({ name }) => !named(known, name))
      .map(({ name }) => `the index ${label(name)}`),
    ...commonTables(declared, target).flatMap(([wanted, table]) =>
      table.clauses
        .filter(({ meaning }) => !wanted.clauses.some((it) => it.meaning === meaning))
        .map((clause) => clauseLabel(table, clause)),
    ),
  ];
}

/** Finds the new tables that have all columns of a table without an entity. */
export function describeRenamedTables(stored: SchemaModel, declared: DeclaredSchema): string[] {
  const known = [...declared.tables, ...declared.unmanaged];
  return newTables(stored, declared).flatMap((table) =>
    stored.tables
      .filter((old) => !named(known, old.name) && columnsOnlyIn(old, table).length === 0)
      .map(
        (old) =>
          `The new table ${label(table.name)} starts empty, and looks like a rename of ${label(old.name)}. ` +
          `To keep the rows, delete this migration and generate it with --rename ${old.name}=${table.name}.`,
      ),
  );
}

export function label(...names: string[]): string {
  return names.map(quoteAlways).join('.');
}

function newTables(from: SchemaModel, to: SchemaModel): TableModel[] {
  return to.tables.filter(({ name }) => !named(from.tables, name));
}

function tableChanges(from: TableModel, to: TableModel): string[] {
  const [added, dropped] = [columnsOnlyIn(to, from), columnsOnlyIn(from, to)];
  const gained = without(to.clauses, from.clauses).filter((it) => !named(added, it.owner ?? ''));
  const lost = without(from.clauses, to.clauses).filter((it) => !usesColumn(it, dropped));
  const isIn = (list: Clause[], clause: Clause): boolean =>
    list.some((it) => isSameConstraint(it, clause));
  return [
    ...added.map(({ name }) => `add the column ${label(to.name, name)}`),
    ...dropped.map(({ name }) => `drop the column ${label(to.name, name)}`),
    ...without(to.columns, [...from.columns, ...added]).map(
      ({ name, type }) => `change the type of ${label(to.name, name)} to ${type}`,
    ),
    ...gained.map((it) => `${isIn(lost, it) ? 'change' : 'add'} ${clauseLabel(to, it)}`),
    ...lost.filter((it) => !isIn(gained, it)).map((it) => `drop ${clauseLabel(to, it)}`),
  ];
}

function tableRisks(from: TableModel, to: TableModel): string[] {
  const [added, dropped] = [columnsOnlyIn(to, from), columnsOnlyIn(from, to)];
  const gained = without(to.clauses, from.clauses);
  const filled = to.columns.filter((it) => !added.includes(it) || clauseOf(to, it.name, 'default'));
  const canFail = (clause: Clause): boolean => {
    const { kind, owner = '', meaning } = clause;
    if (named(added, owner) || from.clauses.some((it) => it.meaning === meaning)) return false;
    if (kind === 'NOT NULL constraint') return !clauseOf(to, owner, 'default');
    return !['default', 'collation', 'expression'].includes(kind) && usesColumn(clause, filled);
  };
  const nowComputed = from.columns.filter(
    ({ name }) => clauseOf(to, name, 'expression') && !clauseOf(from, name, 'expression'),
  );
  const nowRounded = from.columns.filter(({ name, type }) => {
    const real = /^real(?:\((\d+))?/i.exec(named(to.columns, name)?.type ?? '');
    return real !== null && !/^real/i.test(type) && Number(real[1] ?? Infinity) > REAL_DIGITS;
  });
  const ignoresCase = gained.some(
    ({ kind, owner = '', sql }) =>
      kind === 'collation' && /nocase/i.test(sql) && !named(added, owner),
  );
  return [
    ...nowRounded.map(
      ({ name }) =>
        `Values in ${label(to.name, name)} that have more than ${REAL_DIGITS} digits are rounded.`,
    ),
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

function clauseLabel(table: TableModel, { kind, name, columns }: Clause): string {
  if (kind === 'check' && name !== undefined) {
    return `the check ${label(name)} of ${label(table.name)}`;
  }
  const subject = columns.map((column) => label(table.name, column)).join(', ');
  return `the ${kind} of ${subject || label(table.name)}`;
}
