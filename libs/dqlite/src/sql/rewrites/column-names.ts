/**
 * Makes it possible to read results whose column names are too long for dqlite. The server sends the names before each
 * part of a result, and has 4 KB for them. TypeORM's aliases are long, so a few joined entities reach that limit.
 */
import { isPunctuation, isWord, tokens, type Token } from '../sql-tokens.js';
import { BoundStatement } from './bound-statement.js';

/** If the header of a part is this large or larger, the server never sends any rows (dqlite-protocol.md, rule 12). */
const HEADER_LIMIT = 4096;
const HEADER_START = 16;
const WORD = 8;
/** The name of the wrapping CTE, chosen so that it does not shadow an application table. */
const RESULT = '"wide result"';
/** The keywords that can end the column list of a SELECT. */
const COLUMNS_END = /^(?:FROM|WHERE|GROUP|HAVING|WINDOW|ORDER|LIMIT|UNION|INTERSECT|EXCEPT)$/;

/**
 * Wraps a query so that it returns the same rows under short names, and records the real names in `columnNames`. Does
 * nothing if the names are short enough, or if a column has no alias.
 */
export function shortenColumnNames(statement: BoundStatement): BoundStatement {
  // Skip short SQL, which contains every name and more bytes than the server adds as padding.
  if (Buffer.byteLength(statement.sql) + HEADER_START < HEADER_LIMIT) return statement;
  const { kind, sql } = statement.parsed;
  if (kind !== 'read' || /^explain\b/i.test(sql)) return statement;
  const names = columnAliases(sql);
  if (names === undefined || headerBytes(names) < HEADER_LIMIT) return statement;
  // The columns are listed, because `*` would make the client refresh the schema first.
  const columns = names.map((_, at) => `c${at}`).join();
  const wrapped = `WITH ${RESULT}(${columns}) AS (\n${sql}\n) SELECT ${columns} FROM ${RESULT}`;
  return new BoundStatement(wrapped, statement.parameters, names);
}

function headerBytes(names: readonly string[]): number {
  return names.reduce(
    (sum, name) => sum + Math.ceil((Buffer.byteLength(name) + 1) / WORD) * WORD,
    HEADER_START,
  );
}

/** The column names of a query, or undefined unless every column has an `AS` alias. */
export function columnAliases(sql: string): readonly string[] | undefined {
  const names: string[] = [];
  let depth = 0;
  let isWithin = false;
  let before: Token | undefined;
  let last: Token | undefined;
  const finishColumn = (): boolean => {
    if (!isWord(before, 'AS') || last === undefined) return false;
    names.push(last.kind === 'quoted' ? last.text : sql.slice(last.start, last.end));
    return true;
  };
  for (const token of tokens(sql)) {
    if (isPunctuation(token, ')')) depth -= 1;
    if (depth === 0 && isWithin) {
      const isEnd =
        token.kind === 'word' && COLUMNS_END.test(token.text) && !isWord(last, 'DISTINCT');
      if (isEnd) return finishColumn() ? names : undefined;
      if (isPunctuation(token, ',') && !finishColumn()) return undefined;
    }
    if (isPunctuation(token, '(')) depth += 1;
    if (depth === 0 && isWord(token, 'SELECT')) isWithin = true;
    before = last;
    last = token;
  }
  return isWithin && finishColumn() ? names : undefined;
}
