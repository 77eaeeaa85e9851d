/**
 * Applies the conversions of the column types to the statements of query builders. It works on the finished SQL, so it
 * also covers subqueries, and the queries that TypeORM builds for pagination and relations.
 */
import type { DataSource, EntityMetadata, ObjectLiteral } from 'typeorm';
import { keyword } from '../../client/sql/sql-tree.js';
import { entityScope } from './entity-scope.js';
import { portedFrom } from './ported-from.js';
import type { Columns, Scope } from './scope.js';
import { SqlCache } from './sql-cache.js';
import { type Derivation, StatementEditor } from './statement-editor.js';
import { StatementWalker } from './statement-walker.js';
import { parseNodes } from './syntax.js';

/** Replaces the stored values in a row with those that the original database's driver returns. */
export type RowConversion = (row: Record<string, unknown>) => void;

/** A statement with named parameters. */
export interface NamedStatement {
  readonly sql: string;
  readonly parameters: ObjectLiteral;
  readonly convertRow?: RowConversion;
}

/** Everything that depends only on the SQL. */
interface Plan {
  readonly sql: string;
  readonly parameters: ReadonlyMap<string, Derivation>;
  readonly results: Columns;
  readonly convertRow: RowConversion;
}

const caches = new WeakMap<readonly EntityMetadata[], SqlCache<Plan>>();

/**
 * @returns the statement itself if the data source has no `portedFrom`
 * @throws DqliteError `MISUSE` if the statement relies on an order or an operation that SQLite cannot reproduce
 */
export function portStatement(statement: NamedStatement, dataSource: DataSource): NamedStatement {
  const plan = plansOf(dataSource)?.get(statement.sql);
  if (plan === undefined) return statement;
  const parameters =
    plan.parameters.size === 0 ? statement.parameters : { ...statement.parameters };
  for (const [name, derive] of plan.parameters) parameters[name] = derive(statement.parameters);
  return { ...plan, parameters };
}

/** The columns that a query returns. Empty if the data source has no `portedFrom`. */
export function resultsOf(sql: string, dataSource: DataSource): Columns {
  return plansOf(dataSource)?.get(sql).results ?? [];
}

function plansOf(dataSource: DataSource): SqlCache<Plan> | undefined {
  const database = portedFrom(dataSource);
  if (database === undefined) return undefined;
  let plans = caches.get(dataSource.entityMetadatas);
  if (plans === undefined) {
    const schema = entityScope(dataSource, database);
    plans = new SqlCache((sql) => planOf(sql, schema));
    caches.set(dataSource.entityMetadatas, plans);
  }
  return plans;
}

function planOf(sql: string, schema: Scope): Plan {
  const nodes = parseNodes(sql);
  const isWrite = nodes.some((node) => /^(?:INSERT|UPDATE|DELETE)$/.test(keyword(node)));
  const editor = new StatementEditor(sql, isWrite ? 'write' : 'query');
  const results = new StatementWalker(editor).visit(nodes, schema);
  return {
    sql: editor.editedTextOf(nodes, { start: 0, end: sql.length }),
    parameters: editor.parameters,
    results,
    convertRow: rowConversion(results),
  };
}

function rowConversion(results: Columns): RowConversion {
  // A row has the last of several columns with the same name.
  const types = new Map(results.map(({ name = '', type }) => [name, type]));
  return (row) => {
    for (const [name, type] of types) {
      const stored = row[name];
      if (type && stored !== null && stored !== undefined) row[name] = type.driverValue(stored);
    }
  };
}
