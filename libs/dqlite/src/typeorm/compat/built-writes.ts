/** Adjusts the UPDATE, DELETE and INSERT statements of query builders before they are sent. */
import type { EntityMetadata } from 'typeorm';
import type { LRUCache } from 'lru-cache';
import { splitStatements } from '../../sql/split-statements.js';
import { outsideParentheses } from '../../sql/sql-lists.js';
import { foldName, quoteAlways } from '../../sql/sql-names.js';
import { isWord } from '../../sql/sql-tokens.js';
import { following, is, isName, nameOf, parseSql, textOf } from '../../sql/sql-tree.js';
import { statementHead } from '../../sql/statement-head.js';
import { NOW } from '../values/column-types.js';
import { isSetOnUpdate } from '../values/defaults.js';
import { selectedItems } from '../values/select-list.js';
import { sqlCache } from '../../sql/sql-cache.js';

/** The columns that the entities define for one table. */
interface EntityTable {
  /** The columns that every update sets to the current time. */
  readonly setOnUpdate: Set<string>;
  /** The names of the `jsonb` columns, by their folded names. */
  readonly jsonb: Map<string, string>;
}

/** A cheap filter, so that most statements are not tokenized. */
const MAY_APPLY = /\b(?:UPDATE|RETURNING)\b/;

/**
 * Matches the value that TypeORM assigns to update and delete date columns. A comment or a WITH may precede the UPDATE.
 */
const TYPEORM_NOW =
  /CURRENT_TIMESTAMP(?<=\bUPDATE .* SET .*" = CURRENT_TIMESTAMP)(?=,| WHERE| RETURNING|$)/gs;

const caches = new WeakMap<readonly EntityMetadata[], LRUCache<string, { sql: string }>>();

/** Gives TypeORM's timestamps milliseconds, adds the assignments for `onUpdate`, and returns `jsonb` as text. */
export function adjustWrite(built: string, entities: readonly EntityMetadata[]): string {
  if (!MAY_APPLY.test(built)) return built;
  const cache = caches.getOrInsertComputed(entities, () => {
    const tables = tablesOf(entities);
    return sqlCache((sql) => ({ sql: adjusted(sql, tables) }));
  });
  return cache.memo(built).sql;
}

function adjusted(built: string, tables: ReadonlyMap<string, EntityTable>): string {
  const sql = built.replace(TYPEORM_NOW, NOW);
  const [statement] = splitStatements(sql);
  if (statement === undefined) return sql;
  const { target } = statementHead(statement);
  const table = target && tables.get(target.name);
  if (table === undefined) return sql;
  const end = outsideParentheses(statement.tokens).find((token) => isWord(token, 'SET'))?.end;
  if (end === undefined) return returnJsonbAsText(sql, table);
  // SQLite uses the last of several assignments to a column, so an explicit value wins.
  const assignments = [...table.setOnUpdate].map((name) => ` ${quoteAlways(name)} = ${NOW},`);
  return returnJsonbAsText(sql.slice(0, end) + assignments.join('') + sql.slice(end), table);
}

/** TypeORM's SQLite drivers store `jsonb` as a blob, which they convert to text only in a SELECT. */
function returnJsonbAsText(sql: string, { jsonb }: EntityTable): string {
  if (jsonb.size === 0 || !/\bRETURNING\b/i.test(sql)) return sql;
  const asText = (column: string, alias = quoteAlways(column)): string =>
    `json(${quoteAlways(column)}) AS ${alias}`;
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

function tablesOf(entities: readonly EntityMetadata[]): Map<string, EntityTable> {
  const tables = new Map<string, EntityTable>();
  for (const { tablePath, columns } of entities) {
    const table = tables.getOrInsert(tablePath, { setOnUpdate: new Set(), jsonb: new Map() });
    for (const column of columns) {
      if (column.type === 'jsonb' && !column.isVirtualProperty)
        table.jsonb.set(foldName(column.databaseName), column.databaseName);
      if (isSetOnUpdate(column)) table.setOnUpdate.add(column.databaseName);
    }
  }
  return tables;
}
