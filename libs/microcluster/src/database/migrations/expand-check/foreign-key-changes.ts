/** Judges the foreign keys that a migration adds or drops. A new key restricts both its table and its parent. */
import { keyOf, mentions, normalize } from '../../sql/sql-comparison.js';
import { quoteAlways } from '../../sql/sql-literals.js';
import { foreignKeyId, type BreakingChange } from './constraint-changes.js';
import type { ForeignKey, UniqueKey } from './table-definition.js';
import type { SchemaSnapshot, Table } from './schema-snapshot.js';
import { staysNull } from './table-changes.js';
import { firesOn, triggerRisk } from './writes.js';

interface Reference extends ForeignKey {
  readonly table: Table;
}

export function* foreignKeyChanges(
  before: SchemaSnapshot,
  after: SchemaSnapshot,
): Generator<BreakingChange> {
  const [old, current] = [referencesOf(before), referencesOf(after)];
  for (const [id, key] of old) {
    const table = after.tables.get(key.table.key);
    if (!current.has(id) && key.columns.every((column) => table?.columns.has(column))) {
      const effect = `ON DELETE ${key.onDelete} of ${describe(key)} no longer applies`;
      yield {
        change: `drops or changes ${describe(key)}`,
        constraint: idOf(key),
        effects: [effect],
      };
    }
  }
  for (const [id, key] of current) {
    if (old.has(id) || !(before.tables.has(key.table.key) || before.tables.has(key.parent)))
      continue;
    if (parentKeyOf(key, after) === undefined) {
      yield `adds ${describe(key)}, which does not refer to a unique key`;
      continue;
    }
    const risks = [...risksOf(key, before, after)];
    if (risks[0] === undefined) continue;
    const change = `adds ${describe(key)}, which ${risks[0].reason}`;
    yield {
      change,
      constraint: idOf(key),
      effects: [...risks.map(({ effect }) => effect), ...actionOf(key, after)],
    };
  }
}

function actionOf({ table, parent, onDelete }: Reference, { tables }: SchemaSnapshot): string[] {
  if (onDelete !== 'CASCADE' && onDelete !== 'SET NULL') return [];
  const verb = onDelete === 'CASCADE' ? 'deletes' : 'updates';
  const name = quoteAlways(tables.get(parent)?.name ?? parent);
  return [
    `a delete from ${name} also ${verb} the rows of ${quoteAlways(table.name)} that refer to the row`,
  ];
}

function parentKeyOf(key: Reference, { tables }: SchemaSnapshot): UniqueKey | undefined {
  return tables
    .get(key.parent)
    ?.uniqueKeys.find(
      ({ parts, where }) =>
        where.length === 0 &&
        parts.map(normalize).toSorted().join() === key.parentColumns.toSorted().join(),
    );
}

function* risksOf(
  key: Reference,
  before: SchemaSnapshot,
  after: SchemaSnapshot,
): Generator<{ readonly reason: string; readonly effect: string }> {
  const child = quoteAlways(key.table.name);
  const parent = quoteAlways(after.tables.get(key.parent)?.name ?? key.parent);
  const oldChild = before.tables.get(key.table.key);
  if (oldChild !== undefined && !staysNull(oldChild, key.table, key.columns)) {
    const effect = `a write to ${child} fails if it refers to a missing row of ${parent}`;
    yield { reason: `can reject writes to ${child}`, effect };
  }
  if (!before.tables.has(key.parent)) return;
  if (key.onDelete !== 'CASCADE' && key.onDelete !== 'SET NULL') {
    yield {
      reason: `blocks deletes from ${parent} without ON DELETE CASCADE or SET NULL`,
      effect: `a delete from ${parent} fails if a row of ${child} refers to the row`,
    };
  } else if (!allowsDelete(key, after, new Set())) {
    yield {
      reason: `can block deletes from ${parent} through a constraint or trigger of ${child}`,
      effect: `a delete from ${parent} can fail if a row of ${child} refers to the row`,
    };
  }
  // TypeORM declares every relation ON UPDATE NO ACTION, and save() never changes a primary key.
  if (parentKeyOf(key, after)?.isPrimary !== true && key.onUpdate !== 'CASCADE') {
    yield {
      reason: `blocks updates of ${parent} without ON UPDATE CASCADE`,
      effect: `an update of ${parent} fails if it changes a key that a row of ${child} refers to`,
    };
  }
}

/** Whether the key's ON DELETE action succeeds, including everything that the action causes. */
function allowsDelete(key: Reference, schema: SchemaSnapshot, seen: Set<Table>): boolean {
  const { table, columns, onDelete } = key;
  const event = onDelete === 'CASCADE' ? 'delete' : columns;
  if (
    table.triggers.some((it) => firesOn(it, event) && triggerRisk(table, it, schema) !== undefined)
  ) {
    return false;
  }
  const children = [...referencesOf(schema).values()].filter(({ parent }) => parent === table.key);
  if (onDelete === 'CASCADE') {
    if (seen.has(table)) return true;
    seen.add(table);
    return children.every((child) => allowsDelete(child, schema, seen));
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

function describe(key: Reference): string {
  return `the foreign key ${quoteAlways(key.table.name)} (${namesOf(key).map(quoteAlways).join(', ')})`;
}

function idOf(key: Reference): string {
  return foreignKeyId(key.table.name, namesOf(key));
}

function namesOf({ table, columns }: Reference): string[] {
  return columns.map((key) => table.columns.get(key)?.name ?? key);
}
