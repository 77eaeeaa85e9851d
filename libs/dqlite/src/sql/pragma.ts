/** Parses a PRAGMA statement. */
import { isPunctuation, type Token } from './sql-tokens.js';

export interface Pragma {
  /** In upper case. */
  readonly name: string;
  /** As written, with spaces between its tokens. SQLite treats `= value` and `(value)` alike. */
  readonly argument: string | undefined;
}

/** @param tokens the tokens of a statement that starts with PRAGMA */
export function pragmaOf(tokens: readonly Token[]): Pragma {
  const [name, opening, ...rest] = tokens.slice(isPunctuation(tokens[2], '.') ? 3 : 1);
  const hasArgument = isPunctuation(opening, '=') || isPunctuation(opening, '(');
  return {
    name: (name?.text ?? '').toUpperCase(),
    argument: hasArgument ? rest.map((token) => token.text).join(' ') : undefined,
  };
}
