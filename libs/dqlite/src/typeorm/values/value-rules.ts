/**
 * The rules by which a data source converts and checks values. It chooses them once (`../choose-rules.ts`): the exact
 * rules in `exact/`, or with the option `portedFrom`, the rules of that database in `ported/`.
 */
import type { DataSource, EntityMetadata, FindOperator, ObjectLiteral, QueryRunner } from 'typeorm';
import type { IsolationLevel } from 'typeorm/driver/types/IsolationLevel.js';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import type { DqliteError } from '../../errors/index.js';
import type { StatementEditor } from './statement-editor.js';
import type { StatementWalker } from './statement-walker.js';
import type { Dialect, ValueType } from './value-type.js';

/** An optional member is missing if TypeORM's behavior on SQLite applies. */
export interface ValueRules {
  readonly dialect: Dialect;
  /**
   * Whether the application was written for another driver. The rows of a query builder then have that driver's values.
   * TypeORM passes them to its further queries, so every parameter is converted, even one that has a stored value.
   */
  readonly isPorted: boolean;
  /** The isolation levels that are accepted in addition to those of SQLite. */
  readonly isolationLevels: readonly IsolationLevel[];
  /** SQL for the element `"each"."atom"` of an array, as the array operators compare it. */
  readonly arrayElementSql: string;

  /** Rewrites an entity's metadata, before any other member sees its columns. */
  adaptEntity?(entity: EntityMetadata): void;
  /** The original database's name for the column's type. It is the same for all synonyms. */
  typeName?(column: DeclaredColumn): string | undefined;
  /** The conversion of a column's values. `columnTypeOf()` caches it. */
  createColumnType(column: ColumnMetadata): ValueType | undefined;

  /** @returns the operator itself if it needs no conversion. It has no nested operator. */
  convertOperator(operator: FindOperator<unknown>, subject: Subject): FindOperator<unknown>;
  /** @throws DqliteError `MISUSE` for a limit or an offset that SQLite would read differently */
  checkRowCounts?(...counts: readonly unknown[]): void;
  /** SQL for one of several columns whose distinct concatenations `getCount()` counts. */
  countedValueSql?(column: string): string;
  /** The classes of overrides that replace those in `../compat/builder-overrides.ts`. */
  readonly builders?: {
    readonly [Kind in 'insert' | 'update']?: { readonly prototype: object };
  };
  /** @returns undefined if TypeORM's `clearTable()` applies */
  clearTable?(runner: QueryRunner, table: string, cascade: boolean): Promise<void> | undefined;

  /** Replaces the amount of `increment()` with a parameter. */
  bindIncrement?(statement: NamedStatement): NamedStatement;
  /** A shorter statement that the pass changes whenever it changes this one. */
  shapeOf?(sql: string): string;
  /** Creates the pass over the finished SQL of a query builder. */
  createWalker(editor: StatementEditor): StatementWalker;
  /** The query for the stored definitions that {@link correctQuery} needs for some statements. */
  readonly definitions?: { readonly sql: string; areNeededBy(query: Query): boolean };
  /** Corrects the SQL of any statement, including plain SQL. It returns the form with placeholders. */
  correctQuery?(query: Query, dataSource: DataSource, definitions?: Definitions): SentQuery;
  /** @returns `error` itself if it needs no other code, fields or message */
  toDriverError(error: DqliteError, runner: QueryRunner, query: Query): Error;
}

export interface DeclaredColumn {
  readonly type?: unknown;
  readonly precision?: number | null;
  readonly scale?: number;
}

export interface ConditionColumn {
  /** The entity's column. For a view or a subquery, it is the column that provides the values, if there is one. */
  readonly column: ColumnMetadata | undefined;
  readonly type: ValueType | undefined;
  /** Whether the value comes from an expression, which has no collation in SQLite. */
  readonly isComputed: boolean;
}

/** What a find operator is applied to. */
export interface Subject {
  readonly dataSource: DataSource;
  /** The property, or an expression such as the subquery of a virtual column. */
  readonly path: string;
  readonly found: ConditionColumn | undefined;
  /** Creates a parameter and returns its placeholder. */
  readonly bind: (value: unknown) => string;
}

/** Replaces the stored values in a row with those that the original database's driver returns. */
export type RowConversion = (row: Record<string, unknown>) => void;

/** A statement with named parameters, as a query builder writes it. */
export interface NamedStatement {
  readonly sql: string;
  readonly parameters: ObjectLiteral;
  readonly convertRow?: RowConversion | undefined;
  /** The statement before the conversion of its values. */
  readonly original?: NamedStatement;
}

/** A statement as the query runner receives it. */
export type Query = readonly [sql: string, values: readonly unknown[]];

export interface SentQuery {
  readonly sql: string;
  readonly values: readonly unknown[];
}

/** The result of the query in {@link ValueRules.definitions}. */
export type Definitions = readonly (readonly unknown[])[];

export function rulesOf({ driver }: DataSource): ValueRules {
  return Reflect.get(driver, 'rules');
}
