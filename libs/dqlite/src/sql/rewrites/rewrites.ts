/**
 * The rewrites that a statement goes through on its way to the database, in order.
 *
 * A rewrite is synchronous, does no I/O, and returns its input if it has nothing to change. Each layer applies the
 * entries for its stage. The stages cannot be merged into one call, because the `SqlEngine` interface lies between
 * them: an application can implement that interface, and can call it without TypeORM.
 *
 * `typeorm/query-path.ts` has the steps that precede them. After them, the embedded engine runs a statement again in a
 * different form if the result contains an integer that sqlite3 may have rounded (`engine/sqlite/exact-integers.ts`).
 *
 * The client only removes the final semicolon and the surrounding comments, replaces `$n` with `?n`, and puts names in
 * backticks that SQLite could read as strings (`../quoted-names.ts`).
 */
import type { BoundStatement } from './bound-statement.js';
import { shortenColumnNames } from './column-names.js';
import { limitExpressionDepth } from './expression-depth.js';
import { adaptToSqlite3, inlineNulStrings, limitParameterCount } from './literals.js';
import { preserveStoredValues, type StoredColumns } from './stored-values.js';
import { unwrapSubqueryLists } from './subquery-lists.js';
import {
  queryChannel,
  type QueryMessage,
  type QueryOrigin,
  type QueryOrigins,
  startOrigin,
} from './query-channel.js';
import { copyParameters } from '../../values.js';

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

const REWRITES: Readonly<Record<Stage, readonly (readonly [name: string, apply: Rewrite])[]>> = {
  typeorm: Object.entries<Rewrite>({
    // 1. Parenthesizes long AND and OR chains. This comes first because both engines need it, and because the lookup for
    // step 3 runs the statement as a subquery, which SQLite must be able to compile.
    limitExpressionDepth: (statement) => statement.with(limitExpressionDepth(statement.sql)),
    // 2. Removes a redundant pair of parentheses, which changes the result in some versions of SQLite.
    unwrapSubqueryLists,
  }),
  dqlite: Object.entries<Rewrite>({
    // 3. Selects each column as an expression, so that the protocol does not convert its values.
    preserveStoredValues: (statement, { storedColumns }) =>
      preserveStoredValues(statement, storedColumns),
    // 4. Replaces column names that are too long for the protocol. This follows step 3, because the server sends the
    // names of the outermost SELECT, and step 3 adds one with the long names.
    shortenColumnNames,

    // Steps 5, 6 and 8 write parameter values into the SQL, which then differs from call to call. They come late
    // because step 3 caches its result by SQL.

    // 5. Inlines strings that contain NUL, which the protocol would truncate.
    inlineNulStrings,
    // 6. Inlines parameters beyond 32,766. This follows step 5, so that it counts only those that are still bound.
    limitParameterCount,
  }),
  sqlite: Object.entries<Rewrite>({
    // 7. Makes the changes that the client makes for dqlite.
    normalizeSql: (statement) => statement.with(statement.parsed.sentSql),
    // 8. Inlines the values that the sqlite3 package binds incorrectly.
    adaptToSqlite3,
  }),
};

/**
 * Applies the rewrites of `stage`, in order.
 *
 * @param applied receives the names of those that change the SQL
 */
export function rewrite(
  statement: BoundStatement,
  stage: Stage,
  context: RewriteContext = {},
  applied?: string[],
): BoundStatement {
  let current = statement;
  for (const [name, apply] of REWRITES[stage]) {
    const next = apply(current, context);
    if (next.sql !== current.sql) applied?.push(name);
    current = next;
  }
  return current;
}

/** Moves the entry to the end, so that the next statement with the same SQL gets its own, also in a retry. */
function nextOrigin(origins: QueryOrigins, { parsed }: BoundStatement): QueryOrigin | undefined {
  const at = origins.findIndex(([sql]) => sql === parsed.sql);
  if (at === -1) return undefined;
  origins.push(...origins.splice(at, 1));
  return origins.at(-1)?.[1];
}

/** Applies the rewrites of an engine to a statement that it is about to send, and publishes the result. */
export function rewriteToSend(
  given: BoundStatement,
  engine: Exclude<Stage, 'typeorm'>,
  options: { readonly origins?: QueryOrigins } | undefined,
  context?: RewriteContext,
): BoundStatement {
  const origin = startOrigin(given.sql, options?.origins && nextOrigin(options.origins, given));
  const statement = rewrite(given, engine, context, origin?.rewrites);
  if (origin === undefined) return statement;
  const { sql, parameters } = statement;
  const sentSql = engine === 'dqlite' ? statement.parsed.sentSql : sql;
  if (sentSql !== sql) origin.rewrites.push('normalizeSql');
  queryChannel.publish({
    ...origin,
    sentSql,
    parameters: copyParameters(parameters),
  } satisfies QueryMessage);
  return statement;
}
