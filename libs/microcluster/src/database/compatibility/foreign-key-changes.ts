/** Judges the foreign keys that a migration adds or drops. A new key restricts both its table and its parent. */
import { keyOf, mentions, normalize } from '../sql/sql-comparison.js';
import { quoteAlways } from '../sql/sql-literals.js';
import type { ForeignKey } from './table-definition.js';
import type { SchemaSnapshot, Table } from './schema-snapshot.js';
import { staysNull } from './table-changes.js';
import { firesOn, triggerRisk } from './writes.js';

interface Reference extends ForeignKey {
  readonly table: Table;
}

export function* foreignKeyChanges(
  before: SchemaSnapshot,
  after: SchemaSnapshot,
): Generator<string> {
  const [old, current] = [referencesOf(before), referencesOf(after)];
  for (const [id, key] of old) {
    const table = after.tables.get(key.table.key);
    if (!current.has(id) && key.columns.every((column) => table?.columns.has(column))) {
      yield `drops or changes ${describe(key)}`;
    }
  }
  for (const [id, key] of current) {
    const risk = old.has(id) ? undefined : riskOf(key, before, after);
    if (risk !== undefined) yield `adds ${describe(key)}, which ${risk}`;
  }
}

function riskOf(key: Reference, before: SchemaSnapshot, after: SchemaSnapshot): string | undefined {
  const oldChild = before.tables.get(key.table.key);
  const oldParent = before.tables.get(key.parent);
  if (oldChild === undefined && oldParent === undefined) return undefined;
  const target = after.tables
    .get(key.parent)
    ?.uniqueKeys.find(
      ({ parts, where }) =>
        where.length === 0 &&
        parts.map(normalize).toSorted().join() === key.parentColumns.toSorted().join(),
    );
  if (target === undefined) return 'does not refer to a unique key';
  if (oldChild !== undefined && !staysNull(oldChild, key.table, key.columns)) {
    return `can reject writes to ${quoteAlways(oldChild.name)}`;
  }
  if (oldParent === undefined) return undefined;

  const parent = quoteAlways(oldParent.name);
  if (key.onDelete !== 'CASCADE' && key.onDelete !== 'SET NULL') {
    return `blocks deletes from ${parent} without ON DELETE CASCADE or SET NULL`;
  }
  if (!allowsDelete(key, [...referencesOf(after).values()], new Set())) {
    return `can block deletes from ${parent} through a constraint or trigger of ${quoteAlways(key.table.name)}`;
  }
  // TypeORM declares every relation ON UPDATE NO ACTION, and save() never changes a primary key.
  if (target.isPrimary || key.onUpdate === 'CASCADE') return undefined;
  return `blocks updates of ${parent} without ON UPDATE CASCADE`;
}

/** Whether the key's ON DELETE action succeeds, including everything that the action causes. */
function allowsDelete(key: Reference, all: readonly Reference[], seen: Set<Table>): boolean {
  const { table, columns, onDelete } = key;
  const event = onDelete === 'CASCADE' ? 'delete' : columns;
  if (table.triggers.some((it) => firesOn(it, event) && triggerRisk(table, it) !== undefined)) {
    return false;
  }
  const children = all.filter(({ parent }) => parent === table.key);
  if (onDelete === 'CASCADE') {
    if (seen.has(table)) return true;
    seen.add(table);
    return children.every((child) => allowsDelete(child, all, seen));
  }
  const acceptsNull = (column: string): boolean =>
    table.columns.get(column)?.notNull === undefined &&
    !primaryKeyOf(table).includes(column) &&
    !table.checks.some((check) => mentions(check, column)) &&
    !children.some(({ parentColumns }) => parentColumns.includes(column));
  return onDelete === 'SET NULL' && columns.every(acceptsNull);
}

/** All foreign keys of a schema with their parent columns, by a text that is the same for equivalent keys. */
function referencesOf({ tables }: SchemaSnapshot): Map<string, Reference> {
  const references = new Map<string, Reference>();
  for (const table of tables.values()) {
    for (const key of table.foreignKeys) {
      const parentColumns =
        key.parentColumns.length > 0 ? key.parentColumns : primaryKeyOf(tables.get(key.parent));
      const resolved = { ...key, parentColumns };
      references.set(JSON.stringify([table.key, resolved]), { ...resolved, table });
    }
  }
  return references;
}

function primaryKeyOf(table: Table | undefined): string[] {
  const key = table?.uniqueKeys.find(({ isPrimary }) => isPrimary);
  return key?.parts.map(([column]) => keyOf(column)) ?? [];
}

function describe({ table, columns }: Reference): string {
  const names = columns.map((key) => quoteAlways(table.columns.get(key)?.name ?? key));
  return `the foreign key ${quoteAlways(table.name)} (${names.join(', ')})`;
}
