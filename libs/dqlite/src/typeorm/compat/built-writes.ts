/**
 * Adjusts the UPDATE, DELETE and INSERT statements of query builders before they are sent.
 *
 * SQLite reads a double-quoted name as a string if no column has that name, and neither engine lets us turn that off.
 * TypeORM does not qualify the column names in these statements, so we send them in backticks, which never denote a
 * string. A SELECT needs no change, because TypeORM qualifies all its columns, and a qualified name is never a string
 * either.
 */
import type { EntityMetadata } from 'typeorm';
import type { LRUCache } from 'lru-cache';
import { splitStatements } from '../../client/sql/split-statements.js';
import { outsideParentheses } from '../../client/sql/sql-lists.js';
import { foldName, quoteAlways, quoteWithBackticks } from '../../client/sql/sql-names.js';
import { isWord, type Token } from '../../client/sql/sql-tokens.js';
import { following, is, isName, nameOf, parseSql, textOf } from '../../client/sql/sql-tree.js';
import { type StatementHead, statementHead } from '../../client/sql/statement-head.js';
import { NOW } from '../column-types.js';
import { isSetOnUpdate } from '../dialects/defaults.js';
import { selectedItems } from '../ported/select-list.js';
import { sqlCache } from '../ported/sql-cache.js';

/** The columns that the entities define for one table. */
interface EntityTable {
  readonly columns: Set<string>;
  /** The columns that every update sets to the current time. */
  readonly setOnUpdate: Set<string>;
  /** The names of the `jsonb` columns, by their folded names. */
  readonly jsonb: Map<string, string>;
}

/** A cheap filter, so that most statements are not tokenized. */
const MAY_NAME_COLUMNS = /\b(?:UPDATE|DELETE|CONFLICT|RETURNING)\b/;

/**
 * Matches the value that TypeORM assigns to update and delete date columns. A comment or a WITH may precede the UPDATE.
 */
const TYPEORM_NOW =
  /CURRENT_TIMESTAMP(?<=\bUPDATE .* SET .*" = CURRENT_TIMESTAMP)(?=,| WHERE| RETURNING|$)/gs;

const caches = new WeakMap<readonly EntityMetadata[], LRUCache<string, { sql: string }>>();

/**
 * Puts the entity's columns in backticks, gives TypeORM's timestamps milliseconds, adds the assignments for `onUpdate`,
 * and returns `jsonb` as text. Other double-quoted text is unchanged, because the application may mean it as a string.
 */
export function adjustWrite(built: string, entities: readonly EntityMetadata[]): string {
  if (!MAY_NAME_COLUMNS.test(built)) return built;
  let cache = caches.get(entities);
  if (cache === undefined) {
    const tables = tablesOf(entities);
    cache = sqlCache((sql) => ({ sql: adjusted(sql, tables) }));
    caches.set(entities, cache);
  }
  return cache.memo(built).sql;
}

function adjusted(built: string, tables: ReadonlyMap<string, EntityTable>): string {
  const sql = built.replace(TYPEORM_NOW, NOW);
  const [statement] = splitStatements(sql);
  if (statement === undefined) return sql;
  const all = statement.tokens;
  const outer = outsideParentheses(all);
  const head = statementHead(statement);
  const table = head.target && tables.get(head.target.name);
  const scopeStart = scopeStartOf(head, outer);
  if (scopeStart === undefined || table === undefined) return sql;
  const set = outer.find((token) => token.start > scopeStart && isWord(token, 'SET'));
  let text = '';
  let copied = 0;
  for (const token of all) {
    if (token.start < scopeStart) continue;
    if (token === set) {
      // SQLite uses the last of several assignments to a column, so an explicit value wins.
      const assignments = [...table.setOnUpdate].map(
        (name) => ` ${quoteWithBackticks(name)} = ${NOW},`,
      );
      text += sql.slice(copied, token.end) + assignments.join('');
      copied = token.end;
    } else if (sql[token.start] === '"' && table.columns.has(token.text)) {
      text += sql.slice(copied, token.start) + quoteWithBackticks(token.text);
      copied = token.end;
    }
  }
  return returnJsonbAsText(text + sql.slice(copied), table);
}

/** TypeORM's SQLite drivers store `jsonb` as a blob, which they convert to text only in a SELECT. */
function returnJsonbAsText(sql: string, { jsonb }: EntityTable): string {
  if (jsonb.size === 0 || !/\bRETURNING\b/i.test(sql)) return sql;
  const asText = (column: string, alias = quoteAlways(column)): string =>
    `json(${quoteWithBackticks(column)}) AS ${alias}`;
  const items = selectedItems(following(parseSql(sql), 'RETURNING'));
  return items.reduceRight((text, { expression, alias }) => {
    const replace = (item: string): string =>
      text.slice(0, expression[0]?.start) + item + text.slice((alias ?? expression.at(-1))?.end);
    // A row has the last of several columns with the same name.
    if (is(expression[0], '*'))
      return replace(['*', ...[...jsonb.values()].map((it) => asText(it))].join(', '));
    const [name, ...rest] = is(expression[1], '.') ? expression.slice(2) : expression;
    const column = isName(name) && rest.length === 0 && jsonb.get(foldName(nameOf(name)));
    return column ? replace(asText(column, alias && textOf([alias]))) : text;
  }, sql);
}

/** The offset from which a write's expressions can refer to the columns of its table. */
function scopeStartOf(
  { verb, target }: StatementHead,
  outer: readonly Token[],
): number | undefined {
  if (verb === 'UPDATE' || verb === 'DELETE') return target?.token.end;
  if (verb !== 'INSERT') return undefined;
  return outer.find((token) => isWord(token, 'CONFLICT') || isWord(token, 'RETURNING'))?.end;
}

function tablesOf(entities: readonly EntityMetadata[]): Map<string, EntityTable> {
  const tables = new Map<string, EntityTable>();
  for (const { tablePath, columns } of entities) {
    const table = tables.get(tablePath) ?? {
      columns: new Set(),
      setOnUpdate: new Set(),
      jsonb: new Map(),
    };
    tables.set(tablePath, table);
    for (const column of columns) {
      table.columns.add(column.databaseName);
      if (column.type === 'jsonb' && !column.isVirtualProperty)
        table.jsonb.set(foldName(column.databaseName), column.databaseName);
      if (isSetOnUpdate(column)) table.setOnUpdate.add(column.databaseName);
    }
  }
  return tables;
}
