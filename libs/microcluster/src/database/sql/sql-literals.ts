/** Formats values and names as SQL that loads back unchanged. */
import { foldName, quoteAlways, sqlTokens } from '@microcluster/dqlite/internal';

export { foldName, quoteAlways };

/** Names that must be quoted. */
const SQL_KEYWORDS: ReadonlySet<string> = new Set(
  `ABORT ACTION ADD AFTER ALL ALTER ALWAYS ANALYZE AND AS ASC ATTACH AUTOINCREMENT BEFORE BEGIN BETWEEN BY
  CASCADE CASE CAST CHECK COLLATE COLUMN COMMIT CONFLICT CONSTRAINT CREATE CROSS CURRENT CURRENT_DATE
  CURRENT_TIME CURRENT_TIMESTAMP DATABASE DEFAULT DEFERRABLE DEFERRED DELETE DESC DETACH DISTINCT DO DROP EACH
  ELSE END ESCAPE EXCEPT EXCLUDE EXCLUSIVE EXISTS EXPLAIN FAIL FILTER FIRST FOLLOWING FOR FOREIGN FROM FULL
  GENERATED GLOB GROUP GROUPS HAVING IF IGNORE IMMEDIATE IN INDEX INDEXED INITIALLY INNER INSERT INSTEAD
  INTERSECT INTO IS ISNULL JOIN KEY LAST LEFT LIKE LIMIT MATCH MATERIALIZED NATURAL NO NOT NOTHING NOTNULL NULL
  NULLS OF OFFSET ON OR ORDER OTHERS OUTER OVER PARTITION PLAN PRAGMA PRECEDING PRIMARY QUERY RAISE RANGE
  RECURSIVE REFERENCES REGEXP REINDEX RELEASE RENAME REPLACE RESTRICT RETURNING RIGHT ROLLBACK ROW ROWS
  SAVEPOINT SELECT SET TABLE TEMP TEMPORARY THEN TIES TO TRANSACTION TRIGGER UNBOUNDED UNION UNIQUE UPDATE USING
  VACUUM VALUES VIEW VIRTUAL WHEN WHERE WINDOW WITH WITHOUT WITHIN`.split(/\s+/),
);

/** Formats a string as an SQL literal. */
export function quoteText(text: string): string {
  return wrapLineEnds(`'${text.replaceAll("'", "''")}'`);
}

/** Double-quotes a name if SQLite requires it. */
export function quoteName(name: string): string {
  const isPlain = /^[A-Za-z_]\w*$/.test(name) && !SQL_KEYWORDS.has(name.toUpperCase());
  return isPlain ? name : quoteAlways(name);
}

/** 2^300. Multiplying and dividing by it is exact, and every SQLite version parses this literal exactly. */
const SCALE = '2.037035976334486e+90';

/** The largest finite number. */
const GREATEST = '1.7976931348623157e308';

/**
 * An SQL expression that formats a column's value as a literal. It uses SQLite's `quote()`, and works around three
 * problems:
 *
 * - `quote()` truncates text at a NUL character.
 * - `quote()` has no literal for infinities.
 * - Older versions, which may load the dump, misread some numbers below 1e-290. These are written as quotients.
 *
 * An expression has no declared type, so the wire protocol sends its value unchanged (dqlite-protocol.md, "Values").
 */
export function cellLiteralSql(column: string): string {
  const cell = quoteAlways(column);
  return `CASE typeof(${cell})
    WHEN 'text' THEN CASE
      WHEN instr(${cell}, char(0)) > 0 THEN 'CAST(X''' || hex(${cell}) || ''' AS TEXT)'
      ELSE quote(${cell}) END
    WHEN 'real' THEN CASE
      WHEN ${cell} > ${GREATEST} THEN '1e999'
      WHEN ${cell} < -${GREATEST} THEN '-1e999'
      WHEN abs(${cell}) < 1e-280 AND ${cell} <> 0
        THEN quote(${cell} * ${SCALE}) || '/${SCALE}'
      ELSE quote(${cell}) END
    ELSE quote(${cell}) END`;
}

/** Replaces each string literal in `sql` with the result of `replace`, which receives the literal with its quotes. */
export function mapTextLiterals(sql: string, replace: (literal: string) => string): string {
  let result = '';
  let copied = 0;
  for (const { kind, text, start, end } of sqlTokens(sql)) {
    if (kind !== 'string' || !text.startsWith("'")) continue;
    result += sql.slice(copied, start) + replace(text);
    copied = end;
  }
  return result + sql.slice(copied);
}

/**
 * Keeps a string literal on one line. Line feeds and carriage returns become escape sequences that do not otherwise
 * occur in the string, and SQL's `replace()` restores them. Other literals are returned unchanged.
 */
export function wrapLineEnds(literal: string): string {
  return wrapCharacter(wrapCharacter(literal, '\n', 'n', 10), '\r', 'r', 13);
}

function wrapCharacter(literal: string, character: string, letter: string, code: number): string {
  if (!literal.includes(character)) return literal;
  let escape = `\\${letter}`;
  for (let suffix = 0; literal.includes(escape); suffix += 1) escape = `\\${letter}${suffix}`;
  return `replace(${literal.replaceAll(character, escape)},'${escape}',char(${code}))`;
}
