/**
 * The path of a query, from a repository to the database. Start here to follow one, or subscribe to the channel in
 * `../sql/rewrites/query-channel.ts` to see what the steps have done to it.
 *
 * 1. The entity manager (`transactions/ambient-transaction-manager.ts`) and the query builders let TypeORM write SQL
 *    with named parameters. Every builder has our overrides in front of its own class (`compat/builder-overrides.ts`),
 *    and they let the value rules (`values/value-rules.ts`) convert the values of entities and the operands of find
 *    operators. A find may reuse the SQL of an earlier one, if that skips no code of the application (`compat/finds/`).
 * 2. {@link bindBuilderQuery} applies {@link BUILDER_STEPS}, and replaces the names with placeholders. Plain SQL skips
 *    this step.
 * 3. The query runner (`pooled-query-runner.ts`) logs the statement, and calls the subscribers.
 * 4. {@link toEngineStatement} corrects the SQL for `portedFrom`, checks the parameters, and applies the rewrites that
 *    both engines need.
 * 5. The query runner chooses where the statement runs: in the caller's transaction (`transactions/`), or on any
 *    connection of the pool.
 * 6. The wrappers of the engine see the call. The data source has two: `traced-engine.ts`, and on a dedicated
 *    connection `transactions/idle-timeout-connection.ts`. A daemon's follow, in the order that
 *    `libs/microcluster/src/database/engine/engine-wrappers.ts` lists.
 * 7. The engine (`../engine/`) applies its own rewrites (`../sql/rewrites/rewrites.ts`), and publishes the statement.
 *    On dqlite, the client (`../client/`) then finds the leader, and retries what is safe to retry.
 * 8. The query runner converts the rows, and TypeORM builds the entities (`prepareHydratedValue()` in
 *    `compat/pooled-driver.ts`).
 */
import type { DataSource } from 'typeorm';
import type { SqlCallOptions } from '../engine/engine.js';
import { BoundStatement } from '../sql/rewrites/bound-statement.js';
import { type QueryOrigin, startOrigin } from '../sql/rewrites/query-channel.js';
import { rewrite } from '../sql/rewrites/rewrites.js';
import { adjustWrite } from './compat/built-writes.js';
import { displaySql, parameterizedSql } from './compat/display-sql.js';
import { inlineNumbers } from './compat/inlined-numbers.js';
import { toSqlParameters } from './values/parameters.js';
import { convertValues } from './values/statement-plans.js';
import {
  type Definitions,
  type NamedStatement,
  type Query,
  rulesOf,
} from './values/value-rules.js';

type BuilderStep = (statement: NamedStatement, dataSource: DataSource) => NamedStatement;

/** These steps need the entities' metadata, and work on SQL that is not yet valid, such as `IN (:...ids)`. */
const BUILDER_STEPS = Object.entries<BuilderStep>({
  // Writes a number into the SQL where a bound value would mean something else, as in `ORDER BY :column`.
  inlineNumbers,
  // Binds the amount of `increment()`, so that all amounts share one prepared statement.
  bindIncrement: (it, dataSource) => rulesOf(dataSource).bindIncrement?.(it) ?? it,
  // Gives TypeORM's timestamps milliseconds, adds the assignments of `onUpdate`, and returns `jsonb` as text.
  adjustWrite: (it, { entityMetadatas }) => ({ ...it, sql: adjustWrite(it.sql, entityMetadatas) }),
  // Converts and checks the values that the SQL compares with a column, or assigns to one.
  convertValues,
});

/** Filled only while the channel has subscribers. */
const origins = new WeakMap<BoundStatement, QueryOrigin>();

/** @returns the SQL and the parameters that TypeORM's own driver would return. They lead to the statement that is sent. */
export function bindBuilderQuery(
  given: NamedStatement,
  dataSource: DataSource,
): [string, unknown[]] {
  const origin = startOrigin(given.sql);
  let statement = given;
  for (const [name, step] of BUILDER_STEPS) {
    const next = step(statement, dataSource);
    if (origin && next.sql !== statement.sql) origin.rewrites.push(name);
    statement = next;
  }
  return displaySql(given, statement, origin);
}

/** @param definitions the stored schema, if the rules need it for this query */
export function toEngineStatement(
  query: Query,
  dataSource: DataSource,
  definitions?: Definitions,
): BoundStatement {
  const given = parameterizedSql(...query);
  const origin = startOrigin(given.sql, given.origin);
  const { sql, values } =
    rulesOf(dataSource).correctQuery?.(query, dataSource, definitions) ?? given;
  if (origin && sql !== given.sql) origin.rewrites.push('correctQuery');
  const bound = new BoundStatement(sql, toSqlParameters(values));
  const statement = rewrite(bound, 'typeorm', {}, origin?.rewrites);
  if (origin) origins.set(statement, origin);
  return statement;
}

/** Tells the engine what the earlier steps have done to the statements of a call. */
export function withOrigins<Options extends SqlCallOptions>(
  options: Options,
  statements: readonly BoundStatement[],
): Options {
  if (!statements.some((it) => origins.has(it))) return options;
  return { ...options, origins: statements.map((it) => [it.parsed.sql, origins.get(it)]) };
}
