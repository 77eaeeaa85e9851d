/** Completes the entities of an INSERT with the rows that it stored. */
import {
  type EntityMetadata,
  InsertQueryBuilder,
  type InsertResult,
  type ObjectLiteral,
  QueryBuilder,
  type QueryResult,
  type QueryRunner,
} from 'typeorm';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { DqliteError } from '../../errors/index.js';
import { sentSql } from './display-sql.js';
import { hasReturningClause, completingResult } from './execute-hooks.js';
import { executeWrite, writingRunner } from './autocommit.js';
import { originalMethods } from './original-methods.js';
import { baseOf, ownClass, requireHelpers } from './overrides.js';
import { type BuiltInsert, insertAndRead, type Inserted } from '../writes/insert-and-read.js';
import { hasComputedValues } from '../writes/insert-raw.js';
import { type InsertedRow, type InsertedValue, keyOf } from '../writes/inserted-keys.js';
import { type BuiltQuery, type EntityRows, withKeyColumns } from '../writes/read-back.js';
import { isSetOnUpdate } from '../values/defaults.js';
import { changedDates, type Upsert } from '../writes/upserts.js';

const hasOriginalValues = originalMethods([InsertQueryBuilder], ['createValuesExpression']);
const hasOriginalBinding = originalMethods([QueryBuilder], ['getQueryAndParameters']);

/**
 * TypeORM's SQLite drivers read defaults and dates with a separate statement, and report a wrong id when an upsert has
 * updated a row. This builder reads each row in the transaction of the INSERT, by a key that is certain to identify it.
 */
export class DqliteInsertQueryBuilder<Entity extends ObjectLiteral> extends ownClass(
  InsertQueryBuilder,
)<Entity> {
  /** The values of each row, recorded while TypeORM builds the statement. */
  declare protected dqliteRows: Map<ColumnMetadata, InsertedValue>[];
  /** Set while another statement is built from recorded values. */
  private dqliteRecorded: readonly InsertedRow[] | undefined;

  override async execute(): Promise<InsertResult> {
    requireHelpers(this);
    this.dqliteRows = [];
    if (!this.completesEntities) this.updateEntity(false);
    return executeWrite(this, () => super.execute());
  }

  protected override obtainQueryRunner(): QueryRunner {
    const runner = super.obtainQueryRunner();
    const { mainAlias, updateEntity, insertFromSelect } = this.expressionMap;
    if (!updateEntity || insertFromSelect || !mainAlias?.hasMetadata)
      return writingRunner(this, runner);
    return writingRunner(this, runner, async (insert) => {
      if (this.expressionMap.extraReturningColumns.length === 0)
        return runner.query(...insert, true);
      return this.complete(await insertAndRead(runner, this.describe(insert, mainAlias.metadata)));
    });
  }

  protected override createInsertExpression(): string {
    this.chooseReloadedColumns();
    const sql = this.createWriteExpression();
    const columns = this.hasReturning ? this.createReturningExpression('insert') : '';
    return columns ? `${sql} RETURNING ${columns}` : sql;
  }

  /** The statement without RETURNING. */
  protected createWriteExpression(): string {
    return super.createInsertExpression();
  }

  protected override createValuesExpression(): string {
    if (this.dqliteRecorded === undefined) {
      this.dqliteRows = this.getValueSets().map(() => new Map());
      return super.createValuesExpression();
    }
    const rows = this.dqliteRecorded.filter(({ size }) => size > 0);
    return rows.map((row) => `(${[...row.values()].map(({ sql }) => sql).join(', ')})`).join(', ');
  }

  /** Builds the statement for a subset of the rows. Transformers do not run again, and no new UUID is generated. */
  private queryFor(
    rows: readonly InsertedRow[],
    suffix: string,
    bind: BuiltInsert['bind'],
  ): BuiltQuery {
    if (!hasOriginalValues(baseOf(this))) {
      throw new DqliteError('MISUSE', {
        what: 'Replacing createValuesExpression() of this insert',
        reason:
          'reading its generated values needs other statements, which would skip that method; replace getQuery() instead, or call updateEntity(false)',
      });
    }
    this.dqliteRecorded = rows;
    try {
      // TypeORM's method would copy the parameters of all rows for each row.
      if (hasOriginalBinding(this)) return bind(this.getQuery() + suffix);
      const [sql, values] = sentSql(this.getQueryAndParameters());
      return [sql + suffix, values];
    } finally {
      this.dqliteRecorded = undefined;
    }
  }

  protected override createColumnValueExpression(
    valueSets: ObjectLiteral[],
    index: number,
    column: ColumnMetadata,
  ): string {
    const sql = super.createColumnValueExpression(valueSets, index, column);
    this.dqliteRows[index]?.set(column, { sql, kind: this.kindOf(sql) });
    return sql;
  }

  private kindOf(sql: string): InsertedValue['kind'] {
    const parameter = /^:(\w+)$/.exec(sql)?.[1];
    if (parameter === undefined) {
      if (sql.toUpperCase() === 'NULL') return 'null';
      return /^(?:'[^']*'|-?[\d.]+)$/.test(sql) ? 'constant' : 'expression';
    }
    const value: unknown = this.expressionMap.parameters[parameter];
    if (typeof value === 'function') return 'expression';
    return value === null || value === undefined ? 'null' : 'constant';
  }

  /** With several rows, we cannot know which of them were ignored. */
  protected get completesEntities(): boolean {
    return !this.expressionMap.onIgnore || this.getValueSets().length <= 1;
  }

  protected get hasReturning(): boolean {
    return hasReturningClause(this.expressionMap);
  }

  protected get hasConflictClause(): boolean {
    return Boolean(this.expressionMap.onUpdate) || this.expressionMap.onIgnore;
  }

  /** The conflict columns of an upsert, or an empty list if they do not identify its rows. Undefined for a plain INSERT. */
  protected get conflictTarget(): readonly string[] | undefined {
    const { onUpdate, onIgnore } = this.expressionMap;
    if (!onUpdate || onIgnore) return undefined;
    return Array.isArray(onUpdate.conflict) ? onUpdate.conflict : [];
  }

  /** Adds the primary key, as TypeORM does, and omits the columns of child entities that share the table. */
  private chooseReloadedColumns(): void {
    const { extraReturningColumns, mainAlias } = this.expressionMap;
    if (!mainAlias?.hasMetadata) return;
    const { childEntityMetadatas } = mainAlias.metadata;
    const children = new Set(childEntityMetadatas.map(({ target }) => target));
    const own = extraReturningColumns.filter(({ target }) => !children.has(target));
    this.expressionMap.extraReturningColumns =
      own.length === 0 ? [] : withKeyColumns(this.reloadedKeyColumns(mainAlias.metadata), own);
  }

  protected reloadedKeyColumns({ primaryColumns }: EntityMetadata): readonly ColumnMetadata[] {
    return primaryColumns;
  }

  private describe(query: BuiltQuery, metadata: EntityMetadata): BuiltInsert {
    const parameters = this.getParameters();
    const bind = (sql: string): BuiltQuery =>
      this.dataSource.driver.escapeQueryWithParameters(sql, parameters);
    return {
      query,
      metadata,
      table: this.getTableName(this.getMainTableName()),
      rows: this.dqliteRows,
      keys: this.dqliteRows.map((row) => keyOf(row, metadata, this.conflictTarget)),
      columns: this.expressionMap.extraReturningColumns,
      hasReturning: this.hasReturning,
      hasConflictClause: this.hasConflictClause,
      queryFor: (rows, suffix = '') => this.queryFor(rows, suffix, bind),
      bind,
    };
  }

  protected complete({ write, rows }: Inserted): QueryResult {
    // RETURNING omits ignored rows, so its rows match the entities only if the counts are equal.
    const returned: EntityRows =
      write.records.length === this.dqliteRows.length ? write.records : [];
    const all = this.dqliteRows.map((_, at) =>
      returned[at] === undefined ? rows[at] : { ...returned[at], ...rows[at] },
    );
    // Discard the UUIDs that TypeORM generated, because they are not stored if the row existed.
    if (this.hasConflictClause) this.expressionMap.locallyGenerated = {};
    const { extraReturningColumns: reloaded } = this.expressionMap;
    const showsRows =
      !this.hasReturning &&
      (this.hasConflictClause ||
        hasComputedValues(reloaded, this.getInsertedColumns(), this.getValueSets()));
    return completingResult(write, all, showsRows ? all.filter(Boolean) : write.raw);
  }
}

/** TypeORM ignores `skipUpdateIfNoValuesChanged` on SQLite, so the update would change the dates of an unchanged row. */
export class SqliteInsertBuilder<E extends ObjectLiteral> extends DqliteInsertQueryBuilder<E> {
  protected override createWriteExpression(): string {
    const sql = super.createWriteExpression();
    const { onUpdate, onIgnore, mainAlias } = this.expressionMap;
    const { overwrite = [], skipUpdateIfNoValuesChanged }: Upsert = onUpdate ?? {};
    const isSkipped = skipUpdateIfNoValuesChanged && !onIgnore && overwrite.length > 0;
    if (!isSkipped || !mainAlias?.hasMetadata) return sql;
    return [sql, ...changedDates(overwrite, mainAlias.metadata, isSetOnUpdate)].join(', ');
  }
}
