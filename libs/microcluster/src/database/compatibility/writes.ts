/** Decides whether a write can fail that the schema adds to a statement, through a trigger or a foreign key. */
import { type Nodes, following, is, itemsOf, split } from '@microcluster/dqlite/internal';
import { keyOf, mentions, normalize } from '../sql/sql-comparison.js';
import { cannotFail, isNeverNull } from './expressions.js';
import { indexKey, type Definition, type Table } from './schema-snapshot.js';

/** Whether anything other than NOT NULL and the column's type can reject a value of the column. */
export function isConstrained(table: Table, column: string): boolean {
  const expressions = [
    ...table.checks,
    ...table.uniqueKeys.flatMap(({ parts, where }) => [...parts, where]),
    ...[...table.columns.values()].map(({ generated }) => generated),
    ...table.indexes.filter((index) => !isSafeIndex(table, index)).map(({ nodes }) => nodes),
  ];
  return (
    expressions.some((nodes) => mentions(nodes, column)) ||
    table.foreignKeys.some(({ columns }) => columns.includes(column))
  );
}

/** Whether the expressions of an index can be computed for every row. */
export function isSafeIndex(table: Table, index: Definition): boolean {
  const { parts, where } = indexKey(index);
  return [...parts, where].every((it) => cannotFail(it, { table, qualifiers: ['', table.key] }));
}

/** Whether the trigger fires when a row is deleted, or when one of `columns` is updated. */
export function firesOn(trigger: Definition, event: 'delete' | readonly string[]): boolean {
  const [head = []] = split(trigger.nodes, 'ON');
  if (event === 'delete') return eventOf(trigger) === 'delete';
  const listed = following(following(head, 'UPDATE'), 'OF').map(keyOf);
  const isListed = listed.length === 0 || event.some((column) => listed.includes(column));
  return eventOf(trigger) === 'update' && isListed;
}

export function eventOf({ nodes }: Definition): string {
  return keyOf(nodes.find((node) => is(node, 'INSERT', 'UPDATE', 'DELETE')));
}

/**
 * Why a trigger may fail. Undefined for an AFTER trigger that only assigns simple expressions to unconstrained columns
 * of its own table, and fires only triggers of the same kind.
 *
 * @param seen the triggers that are already being judged. SQLite does not fire a trigger recursively.
 */
export function triggerRisk(
  table: Table,
  trigger: Definition,
  seen: Set<Definition> = new Set(),
): string | undefined {
  if (seen.has(trigger)) return undefined;
  seen.add(trigger);
  const event = eventOf(trigger);
  const rows = [...(event === 'delete' ? [] : ['new']), ...(event === 'insert' ? [] : ['old'])];
  const scope = { table, qualifiers: [...rows, '', table.key], allowsTime: true };
  const [head = []] = split(trigger.nodes, 'BEGIN');
  // The last part is END.
  const statements = split(following(trigger.nodes, 'BEGIN'), ';').slice(0, -1);
  const isOwnUpdate = ([verb, target, set]: Nodes): boolean =>
    is(verb, 'UPDATE') && keyOf(target) === table.key && is(set, 'SET');
  if (!is(head[0], 'AFTER') || !statements.every(isOwnUpdate)) {
    return 'it is not an AFTER trigger that only updates its own table';
  }

  const updates = statements.map((statement) => split(statement.slice(3), 'WHERE'));
  const assignments = updates
    .flatMap(([list = []]) => split(list, ','))
    .map(([column, , ...value]) => ({ column: keyOf(column), value }));
  const expressions = [
    ...updates.flatMap((update) => update.slice(1)),
    ...assignments.map(({ value }) => value),
  ];
  if (
    !cannotFail(following(head, 'WHEN'), { ...scope, qualifiers: rows }) ||
    !expressions.every((nodes) => cannotFail(nodes, scope))
  ) {
    return 'it uses an unknown column, a subquery or a function that can fail';
  }
  const rejected = assignments.find(({ column, value }) => !accepts(table, column, value));
  if (rejected !== undefined) {
    return `the column "${rejected.column}" is missing or can reject the value`;
  }

  const written = assignments.map(({ column }) => column);
  const fired = table.triggers.find(
    (other) => firesOn(other, written) && triggerRisk(table, other, seen) !== undefined,
  );
  return fired && `it fires the trigger "${fired.name}"`;
}

function accepts(table: Table, key: string, value: Nodes): boolean {
  const column = table.columns.get(key);
  if (column === undefined || column.generated.length > 0 || isConstrained(table, key)) {
    return false;
  }
  return fitsType(table, column.type, value) && (!column.notNull || isNeverNull(value, table));
}

/** Whether a column of this type can store the value. Only a STRICT table rejects any. */
export function fitsType(table: Table, type: string, value: Nodes): boolean {
  if (!table.options.includes('STRICT') || type === 'any') return true;
  const [first, second, third] = value;
  if (value.length === 2 && is(first, 'COALESCE', 'IFNULL')) {
    return itemsOf(second).every((it) => fitsType(table, type, it));
  }
  if (value.length === 3 && is(second, '.')) return table.columns.get(keyOf(third))?.type === type;
  const literal = value.map((it) => (it.kind === 'group' ? '' : normalize([it]))).join('');
  if (type === 'text') return /^('|current_|(date|time|datetime|strftime)$)/.test(literal);
  if (type === 'blob') return /^x'\w*'$/i.test(literal);
  return (type === 'real' ? /^-?[\d.]+$/ : /^(-?\d+|true|false)$/).test(literal);
}
