/** Decides whether a write can fail that the schema adds to a statement, through a trigger or a foreign key. */
import { type Nodes, following, is, itemsOf, split } from '@microcluster/dqlite/internal';
import { keyOf, mentions, normalize } from '../../sql/sql-comparison.js';
import { cannotFail, isNeverNull } from './expressions.js';
import { indexKey, type Definition, type SchemaSnapshot, type Table } from './schema-snapshot.js';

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

/** Whether `current` differs from `old` only in that its WHEN clause holds in more cases. */
export function firesMoreOften(old: Definition, current: Definition): boolean {
  const [before, after] = [partsOf(old), partsOf(current)];
  const [had, has] = [before, after].map(({ condition }) => split(condition, 'OR').map(normalize));
  const rest = ({ event, statements }: TriggerParts): string =>
    [event, ...statements].map(normalize).join(';');
  // An OR inside CASE is not an alternative of the whole condition.
  const hasCase = [...before.condition, ...after.condition].some((node) => is(node, 'CASE'));
  const isWider = !hasCase && before.condition.length > 0 && had?.every((it) => has?.includes(it));
  return rest(before) === rest(after) && (after.condition.length === 0 || isWider === true);
}

/**
 * Why a trigger may fail. Undefined for an AFTER trigger that only writes simple expressions to unconstrained columns,
 * in an update of its own table or in a new row of a log, and fires only triggers of the same kind.
 *
 * @param seen the triggers that are already being judged. SQLite does not fire a trigger recursively.
 */
export function triggerRisk(
  table: Table,
  trigger: Definition,
  schema: SchemaSnapshot,
  seen: Set<Definition> = new Set(),
): string | undefined {
  if (seen.has(trigger)) return undefined;
  seen.add(trigger);
  const { event, condition, statements } = partsOf(trigger);
  const kind = eventOf(trigger);
  const rows = [...(kind === 'delete' ? [] : ['new']), ...(kind === 'insert' ? [] : ['old'])];
  const writes = statements.flatMap((it) => simpleWrite(it, table, schema) ?? []);
  if (!is(event[0], 'AFTER') || writes.length < statements.length) {
    return 'it is not an AFTER trigger that only updates its own table or appends to a table without constraints';
  }

  const isSafe = (nodes: Nodes, ...qualifiers: string[]): boolean =>
    cannotFail(nodes, { table, qualifiers: [...rows, ...qualifiers], allowsTime: true });
  const isComputable = ({ event: verb, where, assignments }: Write): boolean =>
    [where, ...assignments.map(({ value }) => value)].every((nodes) =>
      verb === 'insert' ? isSafe(nodes) : isSafe(nodes, '', table.key),
    );
  if (!isSafe(condition) || !writes.every(isComputable)) {
    return 'it uses an unknown column, a subquery or a function that can fail';
  }
  for (const write of writes) {
    const { target, assignments } = write;
    const rejected = assignments.find((it) => !accepts(target, it, table));
    if (rejected !== undefined) {
      return `the column "${rejected.column}" is missing or can reject the value`;
    }
    const isFired = (other: Definition): boolean =>
      eventOf(other) === write.event &&
      (write.event !== 'update' ||
        firesOn(
          other,
          assignments.map(({ column }) => column),
        ));
    const fired = target.triggers.find(
      (other) => isFired(other) && triggerRisk(target, other, schema, seen) !== undefined,
    );
    if (fired !== undefined) return `it fires the trigger "${fired.name}"`;
  }
  return undefined;
}

interface TriggerParts {
  /** Such as `AFTER INSERT ON notes`. */
  readonly event: Nodes;
  readonly condition: Nodes;
  readonly statements: readonly Nodes[];
}

function partsOf({ nodes }: Definition): TriggerParts {
  const [head = []] = split(nodes, 'BEGIN');
  return {
    event: split(head, 'WHEN')[0] ?? [],
    condition: following(head, 'WHEN'),
    // The last part is END.
    statements: split(following(nodes, 'BEGIN'), ';').slice(0, -1),
  };
}

interface Assignment {
  readonly column: string;
  readonly value: Nodes;
}

interface Write {
  readonly event: 'insert' | 'update' | 'delete';
  readonly target: Table;
  readonly assignments: readonly Assignment[];
  readonly where: Nodes;
}

/** Parses an update of the trigger's own table, an insert of one complete row into a log, or a delete that prunes a log. */
function simpleWrite(statement: Nodes, own: Table, schema: SchemaSnapshot): Write | undefined {
  const [head = []] = split(statement, 'WHERE');
  const where = following(statement, 'WHERE');
  const [verb, second, third, ...rest] = head;
  if (is(verb, 'UPDATE') && keyOf(second) === own.key && is(third, 'SET')) {
    const assignments = split(rest, ',').map(([column, , ...value]) => ({
      column: keyOf(column),
      value,
    }));
    return { event: 'update', target: own, assignments, where };
  }
  const target = schema.tables.get(keyOf(third));
  if (target === undefined || !isLog(target, schema)) return undefined;
  if (is(verb, 'DELETE') && target === own && rest.length === 0) {
    return { event: 'delete', target, assignments: [], where };
  }
  const [list, keyword, row] = rest;
  const [columns, values] = [itemsOf(list), itemsOf(row)];
  const isOneRow = rest.length === 3 && is(keyword, 'VALUES') && columns.length === values.length;
  if (!is(verb, 'INSERT') || !isOneRow) return undefined;
  const assignments = columns.map(([column], at) => ({
    column: keyOf(column),
    value: values[at] ?? [],
  }));
  const isComplete = [...target.columns.keys()].every(
    (key) => key === target.rowid || assignments.some(({ column }) => column === key),
  );
  return isComplete ? { event: 'insert', target, assignments, where } : undefined;
}

/** A table whose only key is its rowid, and whose rows no foreign key refers to. */
function isLog(
  { key, options, checks, uniqueKeys, rowid }: Table,
  schema: SchemaSnapshot,
): boolean {
  return (
    options.every((it) => it === 'AUTOINCREMENT') &&
    checks.length === 0 &&
    uniqueKeys.every(({ isPrimary }) => isPrimary && rowid !== undefined) &&
    [...schema.tables.values()].every((it) => it.foreignKeys.every(({ parent }) => parent !== key))
  );
}

/** @param source the table of the trigger, whose columns the value can use */
function accepts(table: Table, { column: key, value }: Assignment, source: Table): boolean {
  const column = table.columns.get(key);
  if (column === undefined || column.generated.length > 0 || isConstrained(table, key)) {
    return false;
  }
  return fitsType(table, column.type, value) && (!column.notNull || isNeverNull(value, source));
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
