/** The statements and results of `DqliteDataSource.batch()`. */
import type { DeleteResult, InsertResult, UpdateResult } from 'typeorm';
import type { SqlRow } from '../../engine/engine.js';

/** A query builder that inserts, updates, deletes, soft-deletes or restores rows. */
export interface BatchWriteBuilder {
  getQuery(): string;
  execute(): Promise<InsertResult | UpdateResult | DeleteResult>;
}

/** A query builder that selects rows. */
export interface BatchSelectBuilder {
  getQuery(): string;
  getMany(): Promise<unknown[]>;
}

/** One statement of a batch. With `expectAffected`, the batch is rolled back unless it changes exactly that many rows. */
export type BatchStatement =
  | BatchWriteBuilder
  | BatchSelectBuilder
  | { readonly query: BatchWriteBuilder; readonly expectAffected?: number | undefined }
  | {
      readonly sql: string;
      readonly parameters?: readonly unknown[] | undefined;
      readonly expectAffected?: number | undefined;
    };

/** The result of plain SQL in a batch. */
export interface BatchSqlResult {
  /** The rows of a SELECT or of RETURNING. */
  readonly records: SqlRow[];
  /** The number of rows that a write has changed. */
  readonly affected?: number;
  /** What `query()` returns: the rows, the last row id of an INSERT, or the number of changed rows. */
  readonly raw: unknown;
}

/** The result of one statement: that of the builder's `getMany()` or `execute()`, or a {@link BatchSqlResult}. */
export type BatchResult<Statement> = Statement extends { getMany(): Promise<infer Entities> }
  ? Entities
  : Statement extends { execute(): Promise<infer Result> }
    ? Result
    : Statement extends { readonly query: infer Builder }
      ? BatchResult<Builder>
      : BatchSqlResult;

/** The results of a batch, in the order of its statements. */
export type BatchResults<Statements extends readonly BatchStatement[]> = {
  -readonly [Index in keyof Statements]: BatchResult<Statements[Index]>;
};
