/**
 * Adjusts the UPDATE, DELETE and INSERT statements of query builders before they are sent.
 *
 * SQLite reads a double-quoted name as a string if no column has that name, and neither engine lets us turn that off. In
 * these statements TypeORM does not qualify its column names, so they are sent in backticks, which are never a string.
 * A SELECT needs no change: TypeORM qualifies all its columns, and a qualified name is never a string either.
 */
import type { EntityMetadata } from 'typeorm';
import { outsideParentheses } from '../../client/sql/sql-lists.js';
import { isWord, type Token, tokens } from '../../client/sql/sql-tokens.js';
import { NOW } from '../column-types.js';
import { isSetOnUpdate } from '../dialects/defaults.js';

/** What the entities say about one table. */
interface EntityTable {
  readonly columns: Set<string>;
  /** The columns that every update sets to the current time. */
  readonly setOnUpdate: Set<string>;
}

/** Spares most statements the tokenizer. */
const MAY_NAME_COLUMNS = /\b(?:UPDATE|DELETE|CONFLICT|RETURNING)\b/;

/** How TypeORM sets the update and delete date columns of an UPDATE, which a comment or a WITH may precede. */
const TYPEORM_NOW =
  /CURRENT_TIMESTAMP(?<=\bUPDATE .* SET .*" = CURRENT_TIMESTAMP)(?=,| WHERE| RETURNING|$)/gs;

const tablesByEntities = new WeakMap<readonly EntityMetadata[], Map<string, EntityTable>>();

/**
 * The statement with the columns of its entity in backticks, and with the assignments that `onUpdate` asks for. Any other
 * double-quoted text stays, because the application may have written it as a string.
 */
export function adjustWrite(built: string, entities: readonly EntityMetadata[]): string {
  if (!MAY_NAME_COLUMNS.test(built)) return built;
  const sql = built.replace(TYPEORM_NOW, NOW);
  const all = [...tokens(sql)];
  const outer = outsideParentheses(all);
  const target = findTarget(outer);
  const table = target && tablesOf(entities).get(target.table);
  if (target === undefined || table === undefined) return sql;
  const set = outer.find((token) => token.start > target.scopeStart && isWord(token, 'SET'));
  let text = '';
  let copied = 0;
  for (const token of all) {
    if (token.start < target.scopeStart) continue;
    if (token === set) {
      // Of two assignments to one column, SQLite uses the later, so an explicit value wins.
      const assignments = [...table.setOnUpdate].map((name) => ` ${strictName(name)} = ${NOW},`);
      text += sql.slice(copied, token.end) + assignments.join('');
      copied = token.end;
    } else if (sql[token.start] === '"' && table.columns.has(token.text)) {
      text += sql.slice(copied, token.start) + strictName(token.text);
      copied = token.end;
    }
  }
  return text + sql.slice(copied);
}

/** Quotes a name so that SQLite never reads it as a string. */
export function strictName(name: string): string {
  return `\`${name.replaceAll('`', '``')}\``;
}

/** The table that the statement writes to, and the offset from which expressions can refer to its columns. */
function findTarget(outer: readonly Token[]): { table: string; scopeStart: number } | undefined {
  const at = outer.findIndex(
    ({ kind, text }) => kind === 'word' && /^(?:SELECT|INSERT|UPDATE|DELETE)$/.test(text),
  );
  const verb = outer[at]?.text;
  const table = outer[at + (verb === 'UPDATE' ? 1 : 2)];
  if (verb === undefined || verb === 'SELECT' || table?.kind !== 'quoted') return undefined;
  const scopeStart =
    verb === 'INSERT'
      ? outer.find((token) => isWord(token, 'CONFLICT') || isWord(token, 'RETURNING'))?.end
      : table.end;
  return scopeStart === undefined ? undefined : { table: table.text, scopeStart };
}

function tablesOf(entities: readonly EntityMetadata[]): Map<string, EntityTable> {
  const known = tablesByEntities.get(entities);
  if (known !== undefined) return known;
  const tables = new Map<string, EntityTable>();
  for (const { tablePath, columns } of entities) {
    const table = tables.get(tablePath) ?? { columns: new Set(), setOnUpdate: new Set() };
    tables.set(tablePath, table);
    for (const column of columns) {
      table.columns.add(column.databaseName);
      if (isSetOnUpdate(column)) table.setOnUpdate.add(column.databaseName);
    }
  }
  tablesByEntities.set(entities, tables);
  return tables;
}
