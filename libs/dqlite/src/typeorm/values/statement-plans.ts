/**
 * Applies the conversions of the column types to the statements of query builders. It works on the finished SQL, so it
 * also covers subqueries, and the queries that TypeORM builds for pagination and relations.
 */
import type { DataSource, EntityMetadata, ObjectLiteral } from 'typeorm';
import { contentsOf, flatten, keyword, type Nodes } from '../../sql/sql-tree.js';
import { statementFilter } from './exact/statement-filter.js';
import { type Difference, requireAllowed } from './differences.js';
import { entityScope, walkerFor } from './entity-scope.js';
import type { StoredCalls } from './ported/functions.js';
import { portedFrom } from './dialect.js';
import type { Columns, Scope } from './scope.js';
import { sqlCache } from '../../sql/sql-cache.js';
import { type Derivation, StatementEditor } from './statement-editor.js';
import { callsIn } from './ported/stored-calls.js';
import { parseNodes } from './syntax.js';

/** Replaces the stored values in a row with those that the original database's driver returns. */
export type RowConversion = (row: Record<string, unknown>) => void;

/** A statement with named parameters. */
export interface NamedStatement {
  readonly sql: string;
  readonly parameters: ObjectLiteral;
  readonly convertRow?: RowConversion | undefined;
  /** The statement before its conversion. */
  readonly original?: NamedStatement;
}

/** Everything that depends only on the SQL. */
interface Plan {
  readonly sql: string;
  readonly parameters: ReadonlyMap<string, Derivation>;
  readonly differences: readonly Difference[];
  readonly results: Columns;
  readonly convertRow?: RowConversion | undefined;
}

const UNCHANGED: Plan = { sql: '', parameters: new Map(), differences: [], results: [] };

interface Planner {
  readonly schema: Scope;
  plan(sql: string, stored?: StoredCalls): Plan;
}

const planners = new WeakMap<readonly EntityMetadata[], Planner>();

/**
 * @param stored the calls that must keep the form that they have in the schema
 * @throws DqliteError `MISUSE` if the statement relies on an order or an operation that SQLite cannot reproduce,
 * or `RESULT_MAY_DIFFER` if that affects only some data
 */
export function portStatement(
  statement: NamedStatement,
  dataSource: DataSource,
  stored?: StoredCalls,
): NamedStatement {
  const plan = plannerOf(dataSource).plan(statement.sql, stored);
  if (plan === UNCHANGED) return statement;
  requireAllowed(dataSource, plan.differences);
  const parameters =
    plan.parameters.size === 0 ? statement.parameters : { ...statement.parameters };
  for (const [name, derive] of plan.parameters) parameters[name] = derive(statement.parameters);
  return { sql: plan.sql, parameters, convertRow: plan.convertRow, original: statement };
}

/** The columns that a query returns, for a data source with `portedFrom`. */
export function resultsOf(sql: string, dataSource: DataSource): Columns {
  return plannerOf(dataSource).plan(sql).results;
}

/** The columns of a view, with the types that its query gives them. */
export function columnsOfView({ dataSource, tablePath }: EntityMetadata): Columns | undefined {
  return plannerOf(dataSource).schema.table(tablePath.toLowerCase());
}

function plannerOf(dataSource: DataSource): Planner {
  let planner = planners.get(dataSource.entityMetadatas);
  if (planner === undefined) {
    const database = portedFrom(dataSource);
    const schema = entityScope(dataSource, database ?? 'sqlite');
    const needsPlan = database ? undefined : statementFilter(dataSource.entityMetadatas);
    const plans = sqlCache((sql) => (needsPlan?.(sql) === false ? UNCHANGED : planOf(sql, schema)));
    planner = {
      schema,
      plan: (sql, stored) => (stored ? planOf(sql, schema, stored) : plans.memo(sql)),
    };
    planners.set(dataSource.entityMetadatas, planner);
  }
  return planner;
}

function planOf(sql: string, schema: Scope, stored?: StoredCalls): Plan {
  const nodes = parseNodes(sql);
  const isWrite = nodes.some((node) => /^(?:INSERT|UPDATE|DELETE)$/.test(keyword(node)));
  const editor = new StatementEditor(sql, isWrite ? 'write' : 'query');
  if (stored) keepStoredCalls(nodes, stored, editor);
  const results = walkerFor(schema, editor).visit(nodes, schema);
  return {
    sql: editor.editedTextOf(nodes, { start: 0, end: sql.length }),
    parameters: editor.parameters,
    differences: editor.differences,
    results,
    convertRow: schema.database === 'sqlite' ? undefined : rowConversion(results),
  };
}

/** The schema converts no arguments. Quotes around a function's name keep `correctFunctions()` from changing the call. */
function keepStoredCalls(nodes: Nodes, stored: StoredCalls, editor: StatementEditor): void {
  for (const [name, list] of callsIn(flatten(nodes)).toReversed()) {
    if (stored.get(list.start) === 'written') editor.wrap([name], '"', '"');
    if (stored.has(list.start)) editor.freeze(contentsOf(list));
  }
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
