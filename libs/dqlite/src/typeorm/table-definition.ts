/** Splits the text of schema statements into their parts. */
import { outsideParentheses, splitAtCommas, unquoteString } from '../client/sql/sql-lists.js';
import { isPunctuation, isWord, type Token, tokens } from '../client/sql/sql-tokens.js';

/** The tokens between the first opening parenthesis at or after `from` and the matching closing one. */
export function parenthesized(all: readonly Token[], from = 0): readonly Token[] {
  const open = all.findIndex((token, at) => at >= from && isPunctuation(token, '('));
  let depth = 0;
  for (let at = open; at >= 0 && at < all.length; at += 1) {
    if (isPunctuation(all[at], '(')) depth += 1;
    if (isPunctuation(all[at], ')')) depth -= 1;
    if (depth === 0) return all.slice(open + 1, at);
  }
  return [];
}

/** The column and constraint definitions of a CREATE TABLE statement. */
export function tableDefinitions(sql: string): Token[][] {
  return splitAtCommas(parenthesized([...tokens(sql)]));
}

/** The collation in a column's definition. */
export function declaredCollation(definition: readonly Token[]): string | undefined {
  const outer = outsideParentheses(definition);
  return outer.find((_, at) => isWord(outer[at - 1], 'COLLATE'))?.text;
}

/** The name of the foreign key in a column's definition, which is where ADD COLUMN puts it. */
export function foreignKeyName(definition: readonly Token[]): string | undefined {
  return definition.find(
    (_, at) => isWord(definition[at - 1], 'CONSTRAINT') && isWord(definition[at + 1], 'REFERENCES'),
  )?.text;
}

/** The strings that the CHECK of a column's definition lists. */
export function checkedStrings(definition: readonly Token[]): string[] | undefined {
  const check = definition.findIndex((token) => isWord(token, 'CHECK'));
  if (check === -1) return undefined;
  return parenthesized(definition, check)
    .filter(({ kind }) => kind === 'string')
    .map(({ text }) => unquoteString(text));
}

/** Whether both are SQL and differ only in whitespace, which `migration:generate --pretty` changes. */
export function isSameSql(first: unknown, second: unknown): boolean {
  if (typeof first !== 'string' || typeof second !== 'string') return false;
  return spacedTokens(first) === spacedTokens(second);
}

function spacedTokens(sql: string): string {
  return Array.from(tokens(sql), ({ start, end }) => sql.slice(start, end)).join(' ');
}
