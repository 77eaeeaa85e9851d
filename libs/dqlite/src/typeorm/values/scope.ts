/** Resolves the names in a statement to the entities' columns. */
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { foldName } from '../../sql/sql-names.js';
import type { Nodes, SqlNode } from '../../sql/sql-tree.js';
import type { InvalidValue } from './parameters.js';
import type { Dialect, ValueType } from './value-type.js';

/** A column of a table or of a result. */
export interface Column {
  readonly type: ValueType | undefined;
  readonly isNullable: boolean;
  /** The name in a row of the result. */
  readonly name?: string | undefined;
  /** The SQL that selects a column of a result, unless it is `*`. */
  readonly sql?: string | undefined;
  /** The column of a table whose values it has, unless SQL computes them. */
  readonly origin?: ColumnMetadata | undefined;
  /** Whether it is the result of a function that only SQLite has. The application then expects SQLite's result. */
  readonly isSqlite?: boolean | undefined;
  /** Whether `||`, a cast or a text function computes it. */
  readonly isText?: boolean | undefined;
  /** The SQL that TypeORM inserts if an entity has no value, provided that it yields the stored form. */
  readonly storedDefault?: () => string | undefined;
  /** The SQL that TypeORM writes into an inserted row that has no value. */
  readonly defaultSql?: () => string | undefined;
  /** The error for NULL, if SQLite would generate a key although the entity does not ask for one. */
  readonly missingKey?: InvalidValue | undefined;
}

export type Columns = readonly Column[];

export const UNKNOWN: Column = { type: undefined, isNullable: true };

/** @param name as `foldName()` returns it */
export function columnNamed(columns: Columns | undefined, name = ''): Column | undefined {
  return columns?.find((it) => it.name?.length === name.length && foldName(it.name) === name);
}

/** The names that one query or subquery defines, as `foldName()` returns them. */
export class Scope {
  /** The tables of a WITH clause, or those of the entities in the outermost scope. */
  readonly tables = new Map<string, () => Columns>();
  /** Keyed by alias. The columns of a table without an entity are undefined. */
  readonly sources = new Map<string, Columns | undefined>();
  /** The names of the sources, by alias. */
  readonly tableNames = new Map<string, string>();
  /** The results of the subqueries that were visited. */
  readonly subqueries = new Map<SqlNode, Columns>();
  /** The patterns of LIKE and GLOB, by the first node of the value that they search. */
  readonly patterns = new Map<SqlNode | undefined, Nodes>();
  clauses: readonly (readonly [name: string, nodes: Nodes])[] = [];
  results: Columns = [];
  /** Whether the query follows UNION, INTERSECT or EXCEPT. */
  isCompound = false;

  constructor(
    readonly database: Dialect,
    private readonly outer?: Scope,
  ) {}

  table(name: string): Columns | undefined {
    return this.tables.get(name)?.() ?? this.outer?.table(name);
  }

  isCommonTable(name: string): boolean {
    return this.outer !== undefined && (this.tables.has(name) || this.outer.isCommonTable(name));
  }

  source(alias: string): Columns | undefined {
    return this.sources.has(alias) ? this.sources.get(alias) : this.outer?.source(alias);
  }

  unqualified(name: string): Column | undefined {
    const candidates = [...this.sources.values(), this.results];
    const column = candidates.map((columns) => columnNamed(columns, name)).find(Boolean);
    return column ?? (candidates.includes(undefined) ? undefined : this.outer?.unqualified(name));
  }
}
