/**
 * Finds missing columns in the schema statements that TypeORM generates.
 *
 * A generated migration holds these statements as plain SQL, so they are recognized by their exact form. They are sent
 * unchanged, because SQLite stores their text and TypeORM parses it. Instead, a query that names the same columns in
 * backticks runs first, and fails with "no such column".
 */
import { splitAtCommas } from '../../client/sql/sql-lists.js';
import { isPunctuation, isWord, type Token, tokens } from '../../client/sql/sql-tokens.js';
import { strictName } from './built-writes.js';
import { parenthesized, tableDefinitions } from '../table-definition.js';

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
  if (CREATE_TABLE.test(sql)) return tableProbe(tableDefinitions(sql));
  const {
    into,
    table,
    columns,
    where = '',
  } = (CREATE_INDEX.exec(sql) ?? COPY.exec(sql))?.groups ?? {};
  if (table === undefined || columns === undefined) return undefined;
  if (into !== undefined && into !== temporary(table) && table !== temporary(into))
    return undefined;
  const names = [...quotedNames([...tokens(columns)]), ...certainColumns([...tokens(where)])];
  return probe(names, ` FROM ${table}`);
}

function temporary(table: string): string {
  return `"temporary_${table.slice(1)}`;
}

function tableProbe(definitions: readonly (readonly Token[])[]): string | undefined {
  const declared = definitions.map(([name]) => name?.text.toLowerCase());
  const known = new Set([...declared, 'rowid', '_rowid_', 'oid']);
  const missing = definitions
    .flatMap(referencedColumns)
    .filter((it) => !known.has(it.toLowerCase()));
  return missing.length === 0 ? undefined : probe(missing, '');
}

/** The columns that the definition of a constraint or of a computed column refers to. */
function referencedColumns(definition: readonly Token[]): string[] {
  return definition.flatMap((token, at) => {
    if (!isPunctuation(definition[at + 1], '(')) return [];
    const inner = parenthesized(definition, at);
    if (isWord(token, 'UNIQUE') || isWord(token, 'KEY')) {
      return splitAtCommas(inner).flatMap((item) => quotedNames(item.slice(0, 1)));
    }
    return isWord(token, 'CHECK') || isWord(token, 'AS') ? certainColumns(inner) : [];
  });
}

/**
 * The quoted names in an expression that must be columns. The application wrote the expression, and may mean a name as
 * a string, as in `"state" = "open"`. But a condition with only one name would be constant unless that name is a
 * column.
 */
function certainColumns(expression: readonly Token[]): string[] {
  return splitConditions(expression).flatMap((condition) => {
    const names = condition.filter(
      ({ kind, text }, at) =>
        kind === 'quoted' ||
        (kind === 'word' && !KEYWORD.test(text) && !isPunctuation(condition[at + 1], '(')),
    );
    return new Set(names.map(({ text }) => text)).size === 1 ? quotedNames(names) : [];
  });
}

function splitConditions(expression: readonly Token[]): Token[][] {
  const conditions: Token[][] = [[]];
  let isRange = false;
  for (const token of expression) {
    if (isWord(token, 'OR') || (isWord(token, 'AND') && !isRange)) conditions.push([]);
    else conditions.at(-1)?.push(token);
    if (isWord(token, 'BETWEEN') || isWord(token, 'AND')) isRange = token.text === 'BETWEEN';
  }
  return conditions;
}

function quotedNames(list: readonly Token[]): string[] {
  return list.filter(({ kind }) => kind === 'quoted').map(({ text }) => text);
}

function probe(names: readonly string[], from: string): string {
  return `SELECT 1${from} WHERE 1 IN (${names.map(strictName).join(', ')}) LIMIT 0`;
}
