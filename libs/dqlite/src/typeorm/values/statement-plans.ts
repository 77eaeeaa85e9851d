/**
 * Applies the conversions of the column types to the statements of query builders. It works on the finished SQL, so it
 * also covers subqueries, and the queries that TypeORM builds for pagination and relations.
 */
import type { DataSource, EntityMetadata } from 'typeorm';
import { keyword, type Nodes } from '../../sql/sql-tree.js';
import { type Difference, requireAllowed } from './differences.js';
import { entityScope } from './entity-scope.js';
import {
  type NamedStatement,
  type RowConversion,
  rulesOf,
  type ValueRules,
} from './value-rules.js';
import type { Columns, Scope } from './scope.js';
import { sqlCache } from '../../sql/sql-cache.js';
import { type Derivation, StatementEditor } from './statement-editor.js';
import { parseNodes } from './syntax.js';

/** Everything that depends only on the SQL. */
interface Plan {
  readonly sql: string;
  readonly parameters: ReadonlyMap<string, Derivation>;
  readonly differences: readonly Difference[];
  readonly results: Columns;
  readonly convertRow?: RowConversion | undefined;
}

/** Changes a statement before the walker does. */
export type Preparation = (nodes: Nodes, editor: StatementEditor) => void;

type Planner = (sql: string, prepare?: Preparation) => Plan;

const planners = new WeakMap<readonly EntityMetadata[], Planner>();

/**
 * @param prepare if it is given, the plan is not cached
 * @throws DqliteError `MISUSE` if the statement relies on an order or an operation that SQLite cannot reproduce,
 * or `RESULT_MAY_DIFFER` if that affects only some data
 */
export function convertValues(
  statement: NamedStatement,
  dataSource: DataSource,
  prepare?: Preparation,
): NamedStatement {
  const plan = plannerOf(dataSource)(statement.sql, prepare);
  requireAllowed(dataSource, plan.differences);
  const parameters =
    plan.parameters.size === 0 ? statement.parameters : { ...statement.parameters };
  for (const [name, derive] of plan.parameters) parameters[name] = derive(statement.parameters);
  return { sql: plan.sql, parameters, convertRow: plan.convertRow, original: statement };
}

/** The columns that a query returns. */
export function resultsOf(sql: string, dataSource: DataSource): Columns {
  return plannerOf(dataSource)(sql).results;
}

function plannerOf(dataSource: DataSource): Planner {
  return planners.getOrInsertComputed(dataSource.entityMetadatas, () => {
    const rules = rulesOf(dataSource);
    const schema = entityScope(dataSource);
    const plans = sqlCache((sql): Plan => {
      const shape = rules.shapeOf?.(sql) ?? sql;
      const plan = shape === sql ? undefined : plans.memo(shape);
      return plan?.sql === shape ? { ...plan, sql } : planOf(sql, schema, rules);
    });
    return (sql, prepare) => (prepare ? planOf(sql, schema, rules, prepare) : plans.memo(sql));
  });
}

function planOf(sql: string, schema: Scope, rules: ValueRules, prepare?: Preparation): Plan {
  const nodes = parseNodes(sql);
  const isWrite = nodes.some((node) => /^(?:INSERT|UPDATE|DELETE)$/.test(keyword(node)));
  const editor = new StatementEditor(sql, isWrite ? 'write' : 'query');
  prepare?.(nodes, editor);
  const results = rules.createWalker(editor).visit(nodes, schema);
  return {
    sql: editor.editedTextOf(nodes, { start: 0, end: sql.length }),
    parameters: editor.parameters,
    differences: editor.differences,
    results,
    convertRow: rules.isPorted ? rowConversion(results) : undefined,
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
