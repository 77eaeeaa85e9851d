/**
 * Applies the conversions of the column types to the statements of query builders. It works on the finished SQL, so it
 * also covers subqueries, and the queries that TypeORM builds for pagination and relations.
 */
import type { DataSource, EntityMetadata, ObjectLiteral } from 'typeorm';
import { valueTypeOf } from '../dialects/values.js';
import { type PortedFrom, portedFrom } from './ported-from.js';
import { Scope } from './scope.js';
import { type Derivation, StatementEditor } from './statement-editor.js';
import { StatementWalker } from './statement-walker.js';
import { keyword, parseNodes } from './syntax.js';
import type { ValueType } from './value-type.js';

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
  readonly convertRow: RowConversion;
}

/** The total length of the statements whose plans a data source keeps. */
const CACHED_CHARACTERS = 500_000;

const planners = new WeakMap<readonly EntityMetadata[], Planner>();

/**
 * @returns the statement itself if the data source has no `portedFrom`
 * @throws DqliteError `MISUSE` if the statement relies on an order that SQLite cannot reproduce
 */
export function portStatement(statement: NamedStatement, dataSource: DataSource): NamedStatement {
  const database = portedFrom(dataSource);
  if (database === undefined) return statement;
  const planner = planners.get(dataSource.entityMetadatas) ?? new Planner(dataSource, database);
  planners.set(dataSource.entityMetadatas, planner);
  const plan = planner.plan(statement.sql);
  const parameters =
    plan.parameters.size === 0 ? statement.parameters : { ...statement.parameters };
  for (const [name, derive] of plan.parameters) parameters[name] = derive(statement.parameters);
  return { ...plan, parameters };
}

class Planner {
  private readonly schema: Scope;
  private readonly plans = new Map<string, Plan>();
  private cachedCharacters = 0;

  constructor({ entityMetadatas, driver }: DataSource, database: PortedFrom) {
    this.schema = new Scope(database);
    for (const { tablePath, tableType, columns } of entityMetadatas) {
      // The entities of an inheritance hierarchy share a table.
      const table = new Map(this.schema.table(tablePath.toLowerCase()));
      this.schema.tables.set(tablePath.toLowerCase(), table);
      for (const column of columns) {
        let defaultSql: string | undefined;
        table.set(column.databaseName.toLowerCase(), {
          name: column.databaseName,
          type: valueTypeOf(column),
          isNullable: column.isNullable || tableType === 'view',
          defaultSql: () => (defaultSql ??= driver.normalizeDefault(column)),
        });
      }
    }
  }

  plan(sql: string): Plan {
    const known = this.plans.get(sql);
    if (known !== undefined) return known;
    const nodes = parseNodes(sql);
    const isWrite = nodes.some((node) => /^(?:INSERT|UPDATE|DELETE)$/.test(keyword(node)));
    const editor = new StatementEditor(sql, isWrite);
    const results = [...new StatementWalker(editor).visit(nodes, this.schema).values()];
    const types = results.flatMap(({ name, type }) =>
      name && type ? [[name, type] as const] : [],
    );
    const plan = {
      sql: editor.apply(),
      parameters: editor.parameters,
      convertRow: rowConversion(types),
    };
    this.plans.set(sql, plan);
    this.cachedCharacters += sql.length;
    if (this.cachedCharacters > CACHED_CHARACTERS) {
      this.plans.clear();
      this.cachedCharacters = 0;
    }
    return plan;
  }
}

function rowConversion(
  types: readonly (readonly [name: string, type: ValueType])[],
): RowConversion {
  return (row) => {
    for (const [name, type] of types) {
      const stored = row[name];
      if (stored !== null && stored !== undefined) row[name] = type.driverValue(stored);
    }
  };
}
