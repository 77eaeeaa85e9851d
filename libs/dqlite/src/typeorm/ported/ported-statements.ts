/**
 * Applies the conversions of the column types to the statements of query builders. It works on the finished SQL, so it
 * also covers subqueries, and the queries that TypeORM builds for pagination and relations.
 */
import type { DataSource, EntityMetadata, ObjectLiteral } from 'typeorm';
import { keyword } from '../../client/sql/sql-tree.js';
import { entityScope } from './entity-scope.js';
import { portedFrom } from './ported-from.js';
import type { Columns, Scope } from './scope.js';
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

/** The total length of the statements whose plans a data source keeps, before and after the changes. */
const CACHED_CHARACTERS = 1_000_000;

const planners = new WeakMap<readonly EntityMetadata[], Planner>();

/**
 * @returns the statement itself if the data source has no `portedFrom`
 * @throws DqliteError `MISUSE` if the statement relies on an order or an operation that SQLite cannot reproduce
 */
export function portStatement(statement: NamedStatement, dataSource: DataSource): NamedStatement {
  const plan = plannerOf(dataSource)?.plan(statement.sql);
  if (plan === undefined) return statement;
  const parameters =
    plan.parameters.size === 0 ? statement.parameters : { ...statement.parameters };
  for (const [name, derive] of plan.parameters) parameters[name] = derive(statement.parameters);
  return { ...plan, parameters };
}

/** The columns that a query returns. Empty if the data source has no `portedFrom`. */
export function resultsOf(sql: string, dataSource: DataSource): Columns {
  return plannerOf(dataSource)?.plan(sql).results ?? [];
}

function plannerOf(dataSource: DataSource): Planner | undefined {
  const database = portedFrom(dataSource);
  if (database === undefined) return undefined;
  const planner =
    planners.get(dataSource.entityMetadatas) ?? new Planner(entityScope(dataSource, database));
  planners.set(dataSource.entityMetadatas, planner);
  return planner;
}

class Planner {
  private readonly plans = new Map<string, Plan>();
  private cachedCharacters = 0;

  constructor(private readonly schema: Scope) {}

  plan(sql: string): Plan {
    const known = this.plans.get(sql);
    if (known !== undefined) return known;
    const nodes = parseNodes(sql);
    const isWrite = nodes.some((node) => /^(?:INSERT|UPDATE|DELETE)$/.test(keyword(node)));
    const editor = new StatementEditor(sql, isWrite);
    const results = new StatementWalker(editor).visit(nodes, this.schema);
    const plan = {
      sql: editor.editedTextOf(nodes, { start: 0, end: sql.length }),
      parameters: editor.parameters,
      results,
      convertRow: rowConversion(results),
    };
    const size = sql.length + plan.sql.length;
    // A bulk write must not evict all other plans.
    if (size > CACHED_CHARACTERS / 4) return plan;
    this.cachedCharacters += size;
    if (this.cachedCharacters > CACHED_CHARACTERS) {
      this.plans.clear();
      this.cachedCharacters = size;
    }
    this.plans.set(sql, plan);
    return plan;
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
