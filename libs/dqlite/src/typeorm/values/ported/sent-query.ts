/** Gives a query the SQL that the engine receives with `portedFrom`. */
import type { DataSource } from 'typeorm';
import { findPlaceholders } from '../../../sql/numbered-parameters.js';
import { parameterizedSql, withPlaceholders } from '../../compat/display-sql.js';
import { correctFunctions } from './functions.js';
import type { PortedFrom } from '../dialect.js';
import { portStatement } from '../statement-plans.js';
import { type Definitions, findStoredCalls, HAS_CALL } from './stored-calls.js';
import { rejectCasts } from './untranslated.js';

type Query = readonly [sql: string, values: readonly unknown[]];

/** Ignores the calls that the conversions of a query builder have added. */
export function dependsOnSchema([sql, values]: Query): boolean {
  return HAS_CALL.test(parameterizedSql(sql, values).original?.sql ?? sql);
}

export function portedQuery(
  given: Query,
  dataSource: DataSource,
  database: PortedFrom,
  definitions: Definitions = [],
): { sql: string; values: readonly unknown[] } {
  rejectCasts(given[0]);
  const { sql, values, original } = parameterizedSql(...given);
  if (definitions.length === 0 || !dependsOnSchema(given))
    return { sql: correctFunctions(sql, database), values };
  if (original === undefined) {
    const bound = new Map(findPlaceholders(sql).map(({ start, index }) => [start, values[index]]));
    const stored = findStoredCalls(sql, ({ start }) => bound.get(start), definitions, database);
    return { sql: correctFunctions(sql, database, stored), values };
  }
  const stored = findStoredCalls(
    original.sql,
    ({ start, end }) => original.parameters[original.sql.slice(start + 1, end)],
    definitions,
    database,
  );
  const sent =
    stored.size === 0
      ? { sql, values }
      : withPlaceholders(portStatement(original, dataSource, stored));
  return { sql: correctFunctions(sent.sql, database), values: sent.values };
}
