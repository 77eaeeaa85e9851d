/** Gives a query the SQL that the engine receives with `portedFrom`. */
import type { DataSource } from 'typeorm';
import { findPlaceholders } from '../../../sql/numbered-parameters.js';
import { parameterizedSql, withPlaceholders } from '../../compat/display-sql.js';
import { correctFunctions, type StoredCalls } from './functions.js';
import type { PortedFrom } from '../value-type.js';
import { convertValues } from '../statement-plans.js';
import { callsIn, findStoredCalls, HAS_CALL } from './stored-calls.js';
import { rejectCasts } from './untranslated.js';
import { contentsOf, flatten, type Nodes } from '../../../sql/sql-tree.js';
import type { StatementEditor } from '../statement-editor.js';
import type { Definitions, Query, SentQuery } from '../value-rules.js';

/** Ignores the calls that the conversions of a query builder have added. */
export function dependsOnSchema([sql, values]: Query): boolean {
  return HAS_CALL.test(parameterizedSql(sql, values).original?.sql ?? sql);
}

export function portedQuery(
  given: Query,
  dataSource: DataSource,
  database: PortedFrom,
  definitions: Definitions = [],
): SentQuery {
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
      : withPlaceholders(
          convertValues(original, dataSource, (nodes, editor) =>
            keepStoredCalls(nodes, stored, editor),
          ),
        );
  return { sql: correctFunctions(sent.sql, database), values: sent.values };
}

/** The schema converts no arguments. Quotes around a function's name keep `correctFunctions()` from changing the call. */
function keepStoredCalls(nodes: Nodes, stored: StoredCalls, editor: StatementEditor): void {
  for (const [name, list] of callsIn(flatten(nodes)).toReversed()) {
    if (stored.get(list.start) === 'written') editor.wrap([name], '"', '"');
    if (stored.has(list.start)) editor.freeze(contentsOf(list));
  }
}
