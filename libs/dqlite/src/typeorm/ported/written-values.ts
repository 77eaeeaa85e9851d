/** Reads the table and the values of a failed write from its SQL, because SQLite's errors omit them. */
import { outsideParentheses, splitAtCommas, unquoteString } from '../../client/sql/sql-lists.js';
import { isPunctuation, isWord, type Token, tokens } from '../../client/sql/sql-tokens.js';
import { findPlaceholders } from '../../engine/rewrites/placeholders.js';

/** A value as text, `null` for the keyword NULL, or undefined for anything else, such as an expression. */
export type WrittenValue = string | null | undefined;

/** All names are in lower case. */
export interface Write {
  readonly verb: string;
  readonly table: string;
  /** The rows of an INSERT with a column list and VALUES, or the assignments of an UPDATE. */
  readonly rows: readonly ReadonlyMap<string, WrittenValue>[];
}

type Row = (readonly [column: Token | undefined, value: readonly Token[]])[];

/** @returns undefined if the statement is not an INSERT, UPDATE or DELETE */
export function parseWrite(sql: string, parameters: readonly unknown[]): Write | undefined {
  const all = [...tokens(sql)];
  const outer = outsideParentheses(all);
  const find = (words: RegExp, from = 0): Token | undefined =>
    outer.find(({ kind, text, start }) => kind === 'word' && start >= from && words.test(text));
  const between = (first: Token, last: Token | undefined): Token[] =>
    all.slice(all.indexOf(first) + 1, last && all.indexOf(last));

  const verb = find(/^(?:INSERT|UPDATE|DELETE)$/);
  if (verb === undefined) return undefined;
  const beforeTable = isWord(verb, 'UPDATE') ? verb : (find(/^(?:INTO|FROM)$/) ?? verb);
  const table = outer[outer.indexOf(beforeTable) + 1];
  if (table === undefined) return undefined;

  const keyword = find(isWord(verb, 'UPDATE') ? /^SET$/ : /^VALUES$/);
  let rows: Row[] = [];
  if (keyword !== undefined) {
    const end = find(/^(?:FROM|WHERE|ON|RETURNING)$/, keyword.end);
    const items = splitAtCommas(between(keyword, end));
    const columns = parenthesized(between(table, keyword));
    if (isWord(keyword, 'SET')) rows = [items.map((item) => [item[0], item.slice(2)])];
    else if (columns.length > 0)
      rows = items.map((row) => parenthesized(row).map((value, at) => [columns[at]?.[0], value]));
  }
  const bound = new Map(findPlaceholders(sql).map((it) => [it.start, parameters[it.index]]));
  return {
    verb: nameOf(verb),
    table: nameOf(table),
    rows: rows.map((row) => new Map(row.map(([name, it]) => [nameOf(name), valueOf(it, bound)]))),
  };
}

function parenthesized(list: readonly Token[]): Token[][] {
  const opening = list.findIndex((token) => isPunctuation(token, '('));
  return opening === -1 ? [] : splitAtCommas(list.slice(opening + 1, -1));
}

function nameOf(token: Token | undefined): string {
  return token?.text.toLowerCase() ?? '';
}

/** @param bound the parameters, by the offset of their placeholder */
function valueOf(value: readonly Token[], bound: ReadonlyMap<number, unknown>): WrittenValue {
  if (value.every((it, at) => it.kind === 'number' || (at === 0 && isPunctuation(it, '-')))) {
    return value.map(({ text }) => text).join('');
  }
  const [token] = value;
  if (token === undefined || value.length > 1) return undefined;
  if (isWord(token, 'NULL')) return null;
  if (token.text.startsWith("'")) return unquoteString(token.text);
  const parameter = bound.get(token.start);
  return parameter === undefined || typeof parameter === 'object' ? undefined : String(parameter);
}
