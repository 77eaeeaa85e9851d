/** Describes the difference between two schemas to the developer. */
import { quoteAlways } from '../../database/sql/sql-literals.js';
import type { DeclaredSchema } from './read-schemas.js';
import {
  blocksDeletes,
  columnsOnlyIn,
  commonTables,
  named,
  usesColumn,
  without,
  withoutRowidOption,
  type Clause,
  type SchemaModel,
  type TableModel,
} from './schema-model.js';
import { counterpart, isSameConstraint } from './target-schema.js';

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

/** What stays in the database although no entity declares it. The developer may have expected a drop. */
export function describeUndeclared(target: SchemaModel, declared: DeclaredSchema): string[] {
  const known = [...declared.tables, ...declared.objects, ...declared.unmanaged];
  return [
    ...target.tables
      .filter(({ name }) => !named(known, name))
      .map(({ name, clauses }) => {
        const parents = clauses
          .filter(blocksDeletes)
          .flatMap(({ reference }) => named(known, reference?.parent ?? '') ?? []);
        const blocked = [...new Set(parents.map((it) => label(it.name)))].join(' and ');
        return `the table ${label(name)}${blocked && `, whose foreign key blocks deletes from ${blocked}`}`;
      }),
    ...target.objects
      .filter(({ type, table }) => type === 'index' && named(declared.tables, table))
      .filter(({ name }) => !named(known, name))
      .map(({ name }) => `the index ${label(name)}`),
    ...commonTables(declared, target).flatMap(([wanted, table]) =>
      table.clauses
        .filter(({ meaning }) => !wanted.clauses.some((it) => it.meaning === meaning))
        .map((clause) => clauseLabel(table, clause)),
    ),
    ...commonTables(declared, target)
      .filter(([wanted, table]) => withoutRowidOption(table) && !withoutRowidOption(wanted))
      .map(([{ name }]) => `WITHOUT ROWID of ${label(name)}`),
  ];
}

export function label(...names: string[]): string {
  return names.map(quoteAlways).join('.');
}

export function newTables(from: SchemaModel, to: SchemaModel): TableModel[] {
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
    ...without(to.options, from.options).map(() => `add WITHOUT ROWID to ${label(to.name)}`),
    ...without(from.options, to.options).map(() => `remove WITHOUT ROWID from ${label(to.name)}`),
  ];
}

export function clauseLabel(table: TableModel, { kind, name, columns }: Clause): string {
  if (kind === 'check' && name !== undefined) {
    return `the check ${label(name)} of ${label(table.name)}`;
  }
  const subject = columns.map((column) => label(table.name, column)).join(', ');
  return `the ${kind} of ${subject || label(table.name)}`;
}
