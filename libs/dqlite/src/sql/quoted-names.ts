/**
 * Makes an unknown name in double quotes an error. SQLite reads it as a string, and the setting that turns that off
 * would break stored views and triggers. A name in backticks is never a string, so statements are sent with those.
 */
import type { StatementText } from './split-statements.js';
import { quoteAlways, quoteWithBackticks } from './sql-names.js';
import { isPunctuation, isWord, type Token, tokens as tokensOf } from './sql-tokens.js';
import { statementHead } from './statement-head.js';

/** A statement as it was written, and as it is sent. */
export interface SentSql {
  readonly sql: string;
  readonly sentSql: string;
}

/**
 * The double-quoted names that SQLite may read as strings. Leaving the others alone keeps most of TypeORM's statements
 * unchanged. A name that is included by mistake has the same meaning in backticks.
 */
export function ambiguousNames(statement: StatementText): Token[] {
  const { sql, tokens } = statement;
  if (!sql.includes('"')) return [];
  const offset = tokens[0]?.start ?? 0;
  const { action = '', target } = statementHead(statement);
  const [first, last] = target === undefined ? [-1, -1] : targetRange(tokens, target.token, action);
  return tokens.filter(
    (token, at) =>
      sql[token.start - offset] === '"' &&
      // SQLite rejects an unterminated name.
      token.end - token.start === quoteAlways(token.text).length &&
      (at < first || at > last) &&
      mayBeString(tokens, at),
  );
}

/** The indexes of a statement's target, including the column list of an INSERT. */
function targetRange(tokens: readonly Token[], target: Token, action: string): [number, number] {
  const first = tokens.indexOf(target);
  if (!action.endsWith('INTO') || !isPunctuation(tokens[first + 1], '(')) return [first, first];
  return [first, tokens.findIndex((token, at) => at > first && isPunctuation(token, ')'))];
}

function mayBeString(tokens: readonly Token[], at: number): boolean {
  const previous = tokens[at - 1];
  const isQualified = isPunctuation(previous, '.') || isPunctuation(tokens[at + 1], '.');
  const isAlias = isWord(previous, 'AS') || previous?.kind === 'quoted';
  const isTable =
    isWord(previous, 'JOIN') || (isWord(previous, 'FROM') && !isWord(tokens[at - 2], 'DISTINCT'));
  // The message in RAISE(ABORT, "text") decides nothing, and older versions of SQLite never read it as a column.
  const isMessage = isWord(tokens[at - 4], 'RAISE') && isPunctuation(tokens[at - 3], '(');
  return !isQualified && !isAlias && !isTable && !isMessage;
}

/** The statement with its {@link ambiguousNames} in backticks. */
export function withStrictNames(statement: StatementText): string {
  const { sql, tokens } = statement;
  const offset = tokens[0]?.start ?? 0;
  let strict = '';
  let copied = 0;
  for (const { text, start, end } of ambiguousNames(statement)) {
    strict += sql.slice(copied, start - offset) + quoteWithBackticks(text);
    copied = end - offset;
  }
  return copied === 0 ? sql : strict + sql.slice(copied);
}

/** Restores the double quotes in the name of a result column. SQLite names an expression by its text. */
export function writtenName({ sql, sentSql }: SentSql, name: string): string {
  if (!name.includes('`') || sql.includes(name)) return name;
  // A subquery numbers its columns that have the same name.
  const expression = name.replace(/:\d+$/, '');
  const start = sentSql.indexOf(expression);
  if (start === -1) return name;
  // Both texts have the same tokens, but a name with a quote in it has another length.
  const [written, sent] = [[...tokensOf(sql)], [...tokensOf(sentSql)]];
  const inWritten = (offset: number): number => {
    const at = sent.findLastIndex(({ end }) => end <= offset);
    return offset + (written[at]?.end ?? 0) - (sent[at]?.end ?? 0);
  };
  return (
    sql.slice(inWritten(start), inWritten(start + expression.length)) +
    name.slice(expression.length)
  );
}

/** Applies {@link writtenName} to the columns of a result. */
export function withWrittenNames<Result extends { readonly columns: readonly string[] }>(
  statement: SentSql,
  result: Result,
): Result {
  if (statement.sql === statement.sentSql) return result;
  return { ...result, columns: result.columns.map((name) => writtenName(statement, name)) };
}

/** The name that SQLite's message reports as unknown. */
export function missingColumn(message = ''): string | undefined {
  return /^no such column: (.*)$/s.exec(message)?.[1];
}

/** What to add to SQLite's message, because an unknown name may have been meant as a string. */
export function missingColumnHint(message: string): string {
  const isAmbiguous = missingColumn(message)?.includes('.') === false;
  return isAmbiguous ? '. Correct the name, or write a string in single quotes' : '';
}
