/** Determines the names and types of the columns that a query returns. */
import { keyword, type Nodes, split, type SqlNode } from '../../sql/sql-tree.js';
import { unquoteString } from '../../sql/sql-tokens.js';
import { quoteAlways } from '../../sql/sql-names.js';
import { resolve } from './expression-types.js';
import { type Column, type Columns, type Scope, UNKNOWN } from './scope.js';
import type { StatementEditor } from './statement-editor.js';
import { branchesOf, clausesOf, identifier } from './syntax.js';

/** A word that is followed by an operand, and therefore not by an alias. */
const OPERATOR = /^(?:AND|OR|NOT|IS|IN|LIKE|GLOB|MATCH|ESCAPE|FROM|COLLATE|OVER|INTERVAL)$/;

/** @param list the nodes after SELECT or RETURNING */
export function selectedItems(list: Nodes): { expression: Nodes; alias?: SqlNode }[] {
  return split(/^(?:DISTINCT|ALL)$/.test(keyword(list[0])) ? list.slice(1) : list).map((item) => {
    const [before, alias] = item.slice(-2);
    const isAlias =
      alias !== undefined &&
      /^(?:word|quoted|string)$/.test(alias.kind) &&
      !/^(?:ISNULL|NOTNULL|END)$/.test(keyword(alias)) &&
      before?.kind !== 'punctuation' &&
      !OPERATOR.test(keyword(before));
    if (alias && keyword(before) === 'AS') return { expression: item.slice(0, -2), alias };
    return isAlias ? { expression: item.slice(0, -1), alias } : { expression: item };
  });
}

export function selectedColumns(list: Nodes, scope: Scope, editor: StatementEditor): Columns {
  return selectedItems(list).flatMap(({ expression, alias }): Columns => {
    if (keyword(expression.at(-1)) === '*') {
      return [...scope.sources]
        .filter(([name]) => expression.length === 1 || name === identifier(expression[0]))
        .flatMap(([, columns = [UNKNOWN]]) => columns.map((it) => ({ ...it, sql: undefined })));
    }
    const column = resolve(expression, scope);
    const sql = editor.editedTextOf(expression);
    const name = alias
      ? aliasName(alias, scope, editor)
      : (nameCall(expression, scope, editor) ?? column.name);
    return [{ ...column, name, sql }];
  });
}

/** PostgreSQL converts a name without quotes to lower case. */
function aliasName(alias: SqlNode, { database }: Scope, editor: StatementEditor): string {
  if (alias.kind === 'quoted') return alias.text;
  const written = editor.textOf([alias]);
  if (alias.kind === 'string') return unquoteString(written);
  if (database !== 'postgres') return written;
  editor.replace([alias], written.toLowerCase());
  return written.toLowerCase();
}

/** PostgreSQL names the result of a function after the function. MySQL and SQLite use the text of the call. */
function nameCall(item: Nodes, { database }: Scope, editor: StatementEditor): string | undefined {
  if (database === 'sqlite') return undefined;
  const [call, list] = item;
  if (item.length !== 2 || call?.kind !== 'word' || list?.kind !== 'group') return undefined;
  const text = editor.textOf(item);
  // Leave text with a colon as it is, because a parameter would be replaced within the name too.
  if (database === 'mysql' && text.includes(':')) return text;
  const name = database === 'postgres' ? call.text.toLowerCase() : text.replaceAll('"', '`');
  editor.wrap(item, '', ` AS ${quoteAlways(name)}`);
  return name;
}

/** The expressions that the query of INSERT ... SELECT selects for each column. */
export function* selectedValues(
  columns: Columns,
  query: Nodes,
): Generator<[Column | undefined, Nodes]> {
  for (const [, list] of clausesOf(query).filter(([name]) => name === 'SELECT')) {
    const items = selectedItems(list);
    // Skip a list with `*`, whose positions are unknown.
    if (items.length !== columns.length) continue;
    for (const [at, { expression }] of items.entries())
      for (const branch of branchesOf(expression)) yield [columns[at], branch];
  }
}
