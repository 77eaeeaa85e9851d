/**
 * The rewrites that a statement goes through on its way to the database, in order.
 *
 * A rewrite is synchronous, does no I/O, and returns its input if it has nothing to change. Each layer applies the
 * entries for its stage. The stages cannot be merged into one call, because the `SqlEngine` interface lies between
 * them: an application can implement that interface, and can call it without TypeORM.
 *
 * Two kinds of rewrite cannot be in the list:
 *
 * - Before it, `escapeQueryWithParameters()` in the TypeORM driver adjusts the output of query builders. It replaces
 *   `CURRENT_TIMESTAMP`, adds `onUpdate` assignments (`typeorm/compat/built-writes.ts`), and turns
 *   named parameters into `?` (`typeorm/compat/display-sql.ts`). This needs entity metadata, must not touch raw
 *   queries, and works on a template that is not valid SQL yet (`:...ids`).
 * - After it, the embedded engine runs a statement again in a different form if the result contains an integer that
 *   sqlite3 may have rounded (`../../engine/sqlite/exact-integers.ts`). This needs the result.
 *
 * The client only removes the final semicolon and the surrounding comments, replaces `$n` with `?n`, and puts names in
 * backticks that SQLite could read as strings (`client/sql/quoted-names.ts`).
 */
import type { BoundStatement } from './bound-statement.js';
import { shortenColumnNames } from './column-names.js';
import { limitExpressionDepth } from './expression-depth.js';
import { adaptToSqlite3, inlineNulStrings, limitParameterCount } from './parameter-rewrites.js';
import { preserveStoredValues, type StoredColumns } from './stored-values.js';
import { unwrapSubqueryLists } from './subquery-lists.js';

/**
 * Where a statement is rewritten.
 *
 * - `typeorm`: in the query runner, before the statement reaches an engine.
 * - `dqlite`: in `DqliteEngine`.
 * - `sqlite`: in `SqliteEngine`.
 */
export type Stage = 'typeorm' | 'dqlite' | 'sqlite';

/** The information that a rewrite cannot derive from the statement. The caller fetches it first. */
export interface RewriteContext {
  /** Set if the caller wants stored values and the protocol could convert some. See `StoredValues.lookUp()`. */
  readonly storedColumns?: StoredColumns | undefined;
}

type Rewrite = (statement: BoundStatement, context: RewriteContext) => BoundStatement;

const REWRITES: Readonly<Record<Stage, readonly Rewrite[]>> = {
  typeorm: [
    // 1. Parenthesizes long AND and OR chains. This comes first because both engines need it, and because the lookup for
    // step 3 runs the statement as a subquery, which SQLite must be able to compile.
    (statement) => statement.with(limitExpressionDepth(statement.sql)),
    // 2. Removes a redundant pair of parentheses, which changes the result in some versions of SQLite.
    unwrapSubqueryLists,
  ],
  dqlite: [
    // 3. Selects each column as an expression, so that the protocol does not convert its values.
    (statement, { storedColumns }) => preserveStoredValues(statement, storedColumns),
    // 4. Replaces column names that are too long for the protocol. This follows step 3, because the server sends the
    // names of the outermost SELECT, and step 3 adds one with the long names.
    shortenColumnNames,

    // Steps 5, 6 and 8 write parameter values into the SQL, which then differs from call to call. They come late
    // because step 3 caches its result by SQL.

    // 5. Inlines strings that contain NUL, which the protocol would truncate.
    inlineNulStrings,
    // 6. Inlines parameters beyond 255. This follows step 5, so that it counts only the parameters that are still bound.
    limitParameterCount,
  ],
  sqlite: [
    // 7. Makes the changes that the client makes for dqlite.
    (statement) => statement.with(statement.parsed.sentSql),
    // 8. Inlines the values that the sqlite3 package binds incorrectly.
    adaptToSqlite3,
  ],
};

/** Applies the rewrites of `stage`, in order. */
export function rewrite(
  statement: BoundStatement,
  stage: Stage,
  context: RewriteContext = {},
): BoundStatement {
  let current = statement;
  for (const apply of REWRITES[stage]) current = apply(current, context);
  return current;
}
