/**
 * Turns the expressions of a schema statement into statements that SQLite can compile without an effect. A definition
 * must be sent as it was written, because SQLite stores its text, so these probes find its unknown names instead.
 */
import { type ParsedConstraint, parseCreateTable, type ParsedTable } from './create-table.js';
import { foldName, quoteAlways } from './sql-names.js';
import {
  contentsOf,
  flatten,
  following,
  is,
  isName,
  nameOf,
  type Nodes,
  parseSql,
  split,
  textOf,
} from './sql-tree.js';

const ROWID_NAMES = ['rowid', '_rowid_', 'oid'];

/** @param action the words before the object's name, such as `CREATE UNIQUE INDEX` */
export function definitionProbes(sql: string, action: string, name: string): string[] {
  const nodes = parseSql(withoutOuterValues(sql));
  const kind = /^(CREATE|ALTER) (?:TEMP\w* |UNIQUE )?(\w+)/.exec(action)?.slice(1).join(' ');
  const query = textOf(following(nodes, 'AS'));
  switch (kind) {
    case 'CREATE VIEW':
      return [query];
    case 'CREATE TABLE':
      return query === '' ? tableProbes(textOf(nodes), name, false) : [query];
    case 'ALTER TABLE': {
      const added = following(nodes, 'ADD');
      return tableProbes(`(${textOf(added.slice(is(added[0], 'COLUMN') ? 1 : 0))})`, name, true);
    }
    case 'CREATE INDEX': {
      const [table, columns] = following(nodes, 'ON');
      const condition = textOf(following(nodes, 'WHERE')) || '1';
      const from = quoteAlways(nameOf(table));
      return [`SELECT 1 FROM ${from} WHERE ${condition} ORDER BY ${textOf(contentsOf(columns))}`];
    }
    case 'CREATE TRIGGER': {
      // Skip the table's name, which may be a keyword.
      const rest = following(nodes, 'ON').slice(1);
      const begin = rest.findIndex((node) => is(node, 'BEGIN'));
      const condition = textOf(following(rest.slice(0, begin), 'WHEN')) || '1';
      const body = split(rest.slice(begin + 1), ';').slice(0, -1);
      return [`SELECT ${condition}`, ...body.map(textOf).filter(Boolean)];
    }
    default:
      return [];
  }
}

/** @param exists whether the table has further columns in the database */
function tableProbes(definition: string, table: string, exists: boolean): string[] {
  const parsed = parseCreateTable(definition);
  if (undeclaredNames(parsed).length === 0) return [];
  const expressions = parsed.constraints.flatMap(expressionsOf);
  const row = declaredNames(parsed)
    .map((name) => `NULL AS ${quoteAlways(name)}`)
    .join(', ');
  const source = exists ? `SELECT *, ${row} FROM ${quoteAlways(table)}` : `SELECT ${row}`;
  return [`SELECT ${expressions.map(textOf).join(', ')} FROM (${source}) AS ${quoteAlways(table)}`];
}

/** The quoted names in the keys and expressions of a table that are not its columns. */
export function undeclaredNames(table: ParsedTable): string[] {
  const declared = new Set(declaredNames(table));
  return flatten(table.constraints.flatMap(expressionsOf).flat())
    .filter(({ kind }) => kind === 'quoted')
    .map(nameOf)
    .filter((name) => !declared.has(foldName(name)));
}

function declaredNames({ columns }: ParsedTable): string[] {
  return [...new Set([...columns.map(({ name }) => foldName(name)), ...ROWID_NAMES])];
}

function expressionsOf(constraint: ParsedConstraint): Nodes[] {
  const { kind } = constraint;
  if (kind === 'check' || kind === 'expression') return [constraint.value];
  const isKey = kind === 'unique' || kind === 'primary key';
  return isKey ? constraint.parts.map((part) => part.slice(0, 1)) : [];
}

/** Replaces with NULL what exists only while the statement or the trigger runs: parameters, NEW, OLD and RAISE(). */
function withoutOuterValues(sql: string): string {
  let text = '';
  let copied = 0;
  flatten(parseSql(sql)).forEach((node, at, all) => {
    const [next, column] = [all[at + 1], all[at + 2]];
    const isRow = isName(node) && /^(?:new|old)$/i.test(nameOf(node)) && is(next, '.');
    const isRaise = is(node, 'RAISE') && next?.kind === 'group';
    const last = isRow ? column : isRaise ? next : node.kind === 'parameter' ? node : undefined;
    if (last === undefined || node.start < copied) return;
    text += `${sql.slice(copied, node.start)} NULL `;
    copied = last.end;
  });
  return text + sql.slice(copied);
}
