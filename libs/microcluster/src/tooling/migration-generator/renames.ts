/** A rename looks like a drop and an addition, so the developer has to say which of the two is meant. */
import { ConfigurationError } from '../../errors/expected-failure.js';
import { label } from './describe-changes.js';
import {
  clauseOf,
  columnsOnlyIn,
  commonTables,
  isSameName,
  named,
  type Column,
  type SchemaModel,
} from './schema-model.js';

export interface Rename {
  readonly statement: string;
  readonly description: string;
  /** Absent for a column. */
  readonly table?: { readonly from: string; readonly to: string };
}

/** @param flag the value of `--rename`: `table.old=new` or `old=new` */
export function resolveRename(flag: string, stored: SchemaModel, declared: SchemaModel): Rename {
  const [source = '', name = ''] = flag.split('=');
  const table = named(declared.tables, source) ? undefined : named(stored.tables, source);
  const newTable = named(stored.tables, name) ? undefined : named(declared.tables, name);
  if (table && newTable) return renameTable(table.name, newTable.name);
  const dropped = droppedColumns(stored, declared).find((it) => isSameName(it.path, source));
  const added = dropped && named(dropped.added, name);
  if (dropped && added) return renameColumn(dropped.table, dropped.column.name, added.name);
  throw new ConfigurationError(
    `--rename ${flag} does not match the entities. Pass TABLE.OLD=NEW for a column or OLD=NEW for a table, where ` +
      'only the migrations have OLD and only the entities have NEW.',
  );
}

export function renameTable(from: string, to: string): Rename {
  return {
    statement: `ALTER TABLE ${label(from)} RENAME TO ${label(to)}`,
    description: `rename the table ${label(from)} to ${label(to)}`,
    table: { from, to },
  };
}

export function renameColumn(table: string, from: string, to: string): Rename {
  return {
    statement: `ALTER TABLE ${label(table)} RENAME COLUMN ${label(from)} TO ${label(to)}`,
    description: `rename the column ${label(table, from)} to ${label(to)}`,
  };
}

/**
 * Describes each dropped column whose table gains a column of a similar type.
 *
 * @param drops the values of `--drop`: `table.column`
 */
export function likelyRenames(
  stored: SchemaModel,
  declared: SchemaModel,
  drops: readonly string[],
): string[] {
  const dropped = droppedColumns(stored, declared);
  const unknown = drops.find((flag) => !dropped.some(({ path }) => isSameName(path, flag)));
  if (unknown !== undefined) {
    throw new ConfigurationError(
      `--drop ${unknown} does not match the entities. Pass TABLE.COLUMN for a column that you have removed from its entity.`,
    );
  }
  return dropped.flatMap(({ table, column, path, added, hasData }) => {
    const similar = added.filter((it) => typeFamily(it) === typeFamily(column));
    if (!hasData || similar.length === 0 || drops.some((it) => isSameName(it, path))) return [];
    const names = similar.map(({ name }) => label(name)).join(' or ');
    const flags = similar.map(({ name }) => `--rename ${path}=${name}`).join(' or ');
    return [
      `The column ${label(table, column.name)} may have been renamed to ${names}.\n` +
        `  To keep its data, pass ${flags}. The upgrade then needs a pause. To avoid it, add the new column and keep both equal in one release, and drop the old one in the next.\n` +
        `  To delete its data, pass --drop ${path}.`,
    ];
  });
}

export interface DroppedColumn {
  readonly table: string;
  readonly column: Column;
  /** How a flag names it. */
  readonly path: string;
  readonly hasData: boolean;
  /** The new columns of its table. */
  readonly added: readonly Column[];
}

export function droppedColumns(stored: SchemaModel, declared: SchemaModel): DroppedColumn[] {
  return commonTables(stored, declared).flatMap(([from, to]) =>
    columnsOnlyIn(from, to).map((column) => ({
      table: from.name,
      column,
      path: `${from.name}.${column.name}`,
      hasData: clauseOf(from, column.name, 'expression') === undefined,
      added: columnsOnlyIn(to, from),
    })),
  );
}

export function typeFamily({ type }: Column): number {
  const families = [/char|clob|text|json/i, /int|real|floa|doub|dec|num/i, /date|time/i, /bool/i];
  return families.findIndex((family) => family.test(type));
}
