/** Helpers for reading lists of SQL tokens. */
import { isPunctuation, type Token } from './sql-tokens.js';

/** The items of a list; commas within parentheses do not separate them. */
export function splitAtCommas(list: readonly Token[]): Token[][] {
  const items: Token[][] = [[]];
  let depth = 0;
  for (const token of list) {
    if (isPunctuation(token, '(')) depth += 1;
    if (isPunctuation(token, ')')) depth -= 1;
    if (depth === 0 && isPunctuation(token, ',')) items.push([]);
    else items.at(-1)?.push(token);
  }
  return items;
}

/** The tokens without the parentheses and what they enclose. */
export function outsideParentheses(all: readonly Token[]): Token[] {
  let depth = 0;
  return all.filter((token) => {
    if (isPunctuation(token, '(')) depth += 1;
    const isOutside = depth === 0;
    if (isPunctuation(token, ')')) depth -= 1;
    return isOutside;
  });
}
