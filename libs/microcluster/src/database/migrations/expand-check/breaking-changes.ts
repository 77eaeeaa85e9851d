/** Checks the claim of `expand()`: that the previous release works on the migrated schema. */
import { flatten, is, isName } from '@microcluster/dqlite/internal';
import { keyOf, mentions } from '../../sql/sql-comparison.js';
import { quoteAlways } from '../../sql/sql-literals.js';
import { isAccepted, type BreakingChange } from './constraint-changes.js';
import { foreignKeyChanges } from './foreign-key-changes.js';
import { isSameDefinition, type Definition, type SchemaSnapshot } from './schema-snapshot.js';
import { describeColumn, tableChanges } from './table-changes.js';
import { eventOf, firesMoreOften, firesOn, isSafeIndex, triggerRisk } from './writes.js';

/**
 * The changes that can make a statement fail on `after` that worked on `before`, or that remove behavior. A rename is
 * reported as a drop.
 *
 * @param accepted the migration's `acceptedConstraints`
 */
export function breakingChanges(
  before: SchemaSnapshot,
  after: SchemaSnapshot,
  accepted: readonly string[] = [],
): BreakingChange[] {
  const changes: BreakingChange[] = [];
  for (const [key, old] of before.tables) {
    const table = after.tables.get(key);
    if (table === undefined) changes.push(`drops the table ${quoteAlways(old.name)}`);
    else if (table !== old) changes.push(...tableChanges(old, table));
  }
  changes.push(...foreignKeyChanges(before, after));
  for (const [id, old] of before.definitions) {
    // Skip an index, which affects only the speed. A unique one is also a key of its table.
    if (old.type === 'index') continue;
    if (before.tables.has(old.table) && !after.tables.has(old.table)) continue;
    const current = after.definitions.get(id);
    if (current === undefined) changes.push(`drops ${describe(old)}`);
    else if (!isKept(old, current)) changes.push(`changes ${describe(old)}`);
    else changes.push(...conflictingColumns(old, before, after));
  }
  for (const [id, added] of after.definitions) {
    const old = before.definitions.get(id);
    const isNew = old === undefined || (isKept(old, added) && !isSameDefinition(old, added));
    const risk = isNew ? riskOf(added, before, after) : undefined;
    if (risk !== undefined) changes.push(`adds ${describe(added)}, which may fail because ${risk}`);
  }
  return changes.filter((change) => !isAccepted(change, accepted));
}

/** Whether the previous release still gets what it expects from the object. The new version may still add a risk. */
function isKept(old: Definition, current: Definition): boolean {
  if (old.type === 'index' || isSameDefinition(old, current)) return true;
  return old.type === 'trigger' && firesMoreOften(old, current);
}

function describe({ type, name }: Definition): string {
  return `the ${type} ${quoteAlways(name)}`;
}

/** Why a new index or trigger may make a write of the previous release fail. */
function riskOf(
  added: Definition,
  before: SchemaSnapshot,
  after: SchemaSnapshot,
): string | undefined {
  const [old, table] = [before.tables.get(added.table), after.tables.get(added.table)];
  if (old === undefined || table === undefined) {
    // Only a view that already had a trigger was writable.
    const wasWritable = [...before.definitions.values()].some(
      (it) => it.type === 'trigger' && it.table === added.table && eventOf(it) === eventOf(added),
    );
    return wasWritable ? 'the previous release can write to its view' : undefined;
  }
  if (added.type === 'index') {
    return isSafeIndex(table, added) ? undefined : 'its expression does not accept every value';
  }
  if (eventOf(added) === 'update' && !firesOn(added, [...old.columns.keys()])) return undefined;
  return triggerRisk(table, added, after);
}

/** A new column breaks an unchanged view or trigger that relies on the number of columns, or on a name being unique. */
function* conflictingColumns(
  definition: Definition,
  before: SchemaSnapshot,
  after: SchemaSnapshot,
): Generator<string> {
  if (definition.type !== 'view' && definition.type !== 'trigger') return;
  const nodes = flatten(definition.nodes);
  const selectsAll = nodes.some(
    (node, at) =>
      is(node, '*') &&
      is(nodes[at - 1], 'SELECT', 'DISTINCT', 'ALL', ',', '.') &&
      !is(nodes[at - 3], 'EXISTS'),
  );
  const hasFixedWidth =
    definition.type === 'trigger' ||
    nodes[0]?.kind === 'group' ||
    nodes.some((node) => is(node, 'UNION', 'INTERSECT', 'EXCEPT'));
  const isNaturalJoin = nodes.some((node) => is(node, 'NATURAL'));

  for (const [key, table] of after.tables) {
    const old = before.tables.get(key);
    if (old === undefined || old === table || !mentions(definition.nodes, key)) continue;
    const usesAfter = (...keywords: string[]): number[] =>
      [...nodes.keys()].filter((at) => keyOf(nodes[at]) === key && is(nodes[at - 1], ...keywords));
    const isRead = usesAfter('FROM', 'JOIN', ',', '.').length > 0;
    const countsColumns =
      (isRead && (isNaturalJoin || (selectsAll && hasFixedWidth))) ||
      usesAfter('INTO').some((at) => nodes[at + 1]?.kind !== 'group');
    for (const [name, column] of table.columns) {
      if (old.columns.has(name)) continue;
      const isUnqualified = nodes.some(
        (node, at) =>
          isName(node) &&
          keyOf(node) === name &&
          !is(nodes[at - 1], '.', 'AS', 'FROM', 'JOIN') &&
          !is(nodes[at + 1], '.') &&
          nodes[at + 1]?.kind !== 'group',
      );
      if (countsColumns || (isRead && isUnqualified)) {
        yield `adds ${describeColumn(table, column)}, which can break ${describe(definition)} because it does not name and qualify its columns`;
      }
    }
  }
}
