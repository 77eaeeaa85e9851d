/** The parts of a schema that a migration can lose. */
import { foldName, quoteAlways } from '../../sql/sql-literals.js';

export interface SchemaItem {
  readonly type: 'table' | 'column' | 'index' | 'trigger';
  /** For a table, its own name. */
  readonly table: string;
  readonly name: string;
  /** The declared type of a column. */
  readonly sqlType?: string;
}

export interface MigrationEffect {
  readonly before: readonly SchemaItem[];
  /** What each item of `before` has become, by its {@link itemKey}. A dropped or emptied item has no entry. */
  readonly successors: ReadonlyMap<string, SchemaItem>;
  /** The items that continue none of `before`. */
  readonly added: readonly SchemaItem[];
  /** The keys of the indexes and triggers that were dropped with a table or view that exists again. */
  readonly droppedWithTable: ReadonlySet<string>;
}

export function itemKey({ type, table, name }: SchemaItem): string {
  return foldName(JSON.stringify([type, type === 'column' ? table : '', name]));
}

export function tableOf({ table }: SchemaItem): SchemaItem {
  return { type: 'table', table, name: table };
}

/** Such as `the column "notes"."text"`. */
export function describeItem({ type, table, name }: SchemaItem): string {
  return `the ${type} ${type === 'column' ? `${quoteAlways(table)}.` : ''}${quoteAlways(name)}`;
}
