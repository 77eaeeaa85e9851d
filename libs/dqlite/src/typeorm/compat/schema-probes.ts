/**
 * Finds missing columns in the schema statements that TypeORM generates.
 *
 * A generated migration holds these statements as plain SQL, so they are recognized by their exact form. They are sent
 * unchanged, because SQLite stores their text and TypeORM parses it. Instead, a query that names the same columns in
 * backticks runs first, and fails with "no such column".
 */
import {
  parseCreateTable,
  type ParsedConstraint,
  type ParsedTable,
} from '../../client/sql/create-table.js';
import { quoteWithBackticks } from '../../client/sql/sql-names.js';
import {
  flatten,
  is,
  keyword,
  nameOf,
  type Nodes,
  parseSql,
  type SqlNode,
} from '../../client/sql/sql-tree.js';

const NAME = '"(?:[^"]|"")+"';
/** `migration:generate --pretty` breaks lines within the statements. */
const NAMES = String.raw`\s*${NAME}(?:,\s+${NAME})*\s*`;
const CREATE_TABLE = new RegExp(String.raw`^\s*CREATE TABLE ${NAME} \(\s*"`);
const CREATE_INDEX = new RegExp(
  String.raw`^\s*CREATE (?:UNIQUE )?INDEX ${NAME} ON (?<table>${NAME}) \((?<columns>${NAMES})\)\s*(?:WHERE\s(?<where>.*))?$`,
  's',
);
/** The statement that copies the rows in a table rebuild, and its counterpart in the `down` migration. */
const COPY = new RegExp(
  String.raw`^\s*INSERT INTO (?<into>${NAME})\(${NAMES}\)\s+SELECT(?<columns>${NAMES})FROM (?<table>${NAME})\s*$`,
);
const MAY_MATCH = /^\s*(?:CREATE |INSERT INTO )/;

/** The words in an expression that are not column names. */
const KEYWORD =
  /^(?:NOT|NULL|IS|ISNULL|NOTNULL|IN|LIKE|GLOB|BETWEEN|AND|TRUE|FALSE|CASE|WHEN|THEN|ELSE|END)$/;

/** A query that fails if `sql` names a missing column, or undefined if `sql` needs no such check. */
export function columnProbe(sql: string): string | undefined {
  if (!MAY_MATCH.test(sql)) return undefined;
  if (CREATE_TABLE.test(sql)) return tableProbe(parseCreateTable(sql));
  const {
    into,
    table,
    columns,
    where = '',
  } = (CREATE_INDEX.exec(sql) ?? COPY.exec(sql))?.groups ?? {};
  if (table === undefined || columns === undefined) return undefined;
  if (into !== undefined && into !== temporary(table) && table !== temporary(into))
    return undefined;
  const names = [...quotedNames(parseSql(columns)), ...certainColumns(parseSql(where))];
  return probe(names, ` FROM ${table}`);
}

function temporary(table: string): string {
  return `"temporary_${table.slice(1)}`;
}

function tableProbe({ columns, constraints }: ParsedTable): string | undefined {
  const declared = columns.map(({ name }) => name.toLowerCase());
  const known = new Set([...declared, 'rowid', '_rowid_', 'oid']);
  const missing = constraints
    .flatMap(referencedColumns)
    .filter((it) => !known.has(it.toLowerCase()));
  return missing.length === 0 ? undefined : probe(missing, '');
}

/** The columns that a constraint or the expression of a computed column refers to. */
function referencedColumns(constraint: ParsedConstraint): readonly string[] {
  const { kind } = constraint;
  if (kind === 'foreign key') return constraint.columns;
  if (kind === 'check' || kind === 'expression') return certainColumns(constraint.value);
  if (kind !== 'unique' && kind !== 'primary key') return [];
  return constraint.parts.flatMap((part) => quotedNames(part.slice(0, 1)));
}

/**
 * The quoted names in an expression that must be columns. The application wrote the expression, and may mean a name as
 * a string, as in `"state" = "open"`. But a condition with only one name would be constant unless that name is a
 * column.
 */
function certainColumns(expression: Nodes): string[] {
  return splitConditions(flatten(expression)).flatMap((condition) => {
    const names = condition.filter(
      (node, at) =>
        node.kind === 'quoted' ||
        (node.kind === 'word' && !KEYWORD.test(node.text) && condition[at + 1]?.kind !== 'group'),
    );
    return new Set(names.map((it) => keyword(it) || nameOf(it))).size === 1
      ? quotedNames(names)
      : [];
  });
}

function splitConditions(expression: Nodes): Nodes[] {
  const conditions: SqlNode[][] = [[]];
  let isRange = false;
  for (const node of expression) {
    if (is(node, 'OR') || (is(node, 'AND') && !isRange)) conditions.push([]);
    else conditions.at(-1)?.push(node);
    if (is(node, 'BETWEEN', 'AND')) isRange = is(node, 'BETWEEN');
  }
  return conditions;
}

function quotedNames(list: Nodes): string[] {
  return list.filter(({ kind }) => kind === 'quoted').map(nameOf);
}

function probe(names: readonly string[], from: string): string {
  return `SELECT 1${from} WHERE 1 IN (${names.map(quoteWithBackticks).join(', ')}) LIMIT 0`;
}
