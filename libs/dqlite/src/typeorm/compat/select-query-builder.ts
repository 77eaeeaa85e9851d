/** Our overrides of the SELECT builder. */
import {
  type DataSource,
  InstanceChecker,
  type ObjectLiteral,
  type OrderByCondition,
  type QueryRunner,
  SelectQueryBuilder,
} from 'typeorm';
import type { QueryExpressionMap } from 'typeorm/query-builder/QueryExpressionMap.js';
import type { WhereClauseCondition } from 'typeorm/query-builder/WhereClause.js';
import { DqliteError } from '../../errors/index.js';
import { rulesOf } from '../values/value-rules.js';
import { sentSql } from './display-sql.js';
import { storedCondition } from './finds/find-conditions.js';
import { singleRowOrder, singleRowQuery, withChanges } from './finds/single-row-find.js';
import { ownClass } from './overrides.js';
import { disableLocalReads } from './schema-query-runner.js';

const PESSIMISTIC_LOCK = /^(?:pessimistic_|for_)/;
/** Up to 100 ids. A larger page gains little from preparing, and could exceed the limit on parameters. */
const PAGE_IDS = /(?<= IN \()\d{1,15}(?:, \d{1,15}){0,99}(?=\)$)/;

/** The builders that are starting a find that needs a single query. */
const singleRowOrders = new WeakMap<object, OrderByCondition>();
let isInGetSql = false;

/** Applications embed the result in plain SQL, which `portedFrom` does not convert. */
export function forCaller(
  dataSource: DataSource,
  display: [string, unknown[]],
): [string, unknown[]] {
  return rulesOf(dataSource).isPorted ? sentSql(display) : display;
}

export class DqliteSelectQueryBuilder<Entity extends ObjectLiteral> extends ownClass(
  SelectQueryBuilder,
)<Entity> {
  override getQueryAndParameters(): [string, unknown[]] {
    const display = super.getQueryAndParameters();
    return isInGetSql ? display : forCaller(this.dataSource, display);
  }

  /** The caller gets no values, so the SQL must not have the parameters that `portedFrom` adds. */
  override getSql(): string {
    isInGetSql = true;
    try {
      return super.getSql();
    } finally {
      isInGetSql = false;
    }
  }

  /** An optimistic lock must compare its version with the current row, which a local copy may lack. */
  protected override obtainQueryRunner(): QueryRunner {
    const runner = super.obtainQueryRunner();
    if (this.expressionMap.lockMode === 'optimistic') disableLocalReads(runner);
    return runner;
  }

  /** Without `take`, TypeORM calls `loadRawResults()` instead of its two queries, before its first `await`. */
  protected override executeEntitiesAndRawResults(
    runner: QueryRunner,
  ): Promise<{ entities: Entity[]; raw: unknown[] }> {
    const order = singleRowOrder(this);
    if (!order) return super.executeEntitiesAndRawResults(runner);
    singleRowOrders.set(this, order);
    this.take(undefined);
    try {
      return super.executeEntitiesAndRawResults(runner);
    } finally {
      singleRowOrders.delete(this);
      this.take(1);
    }
  }

  protected override loadRawResults(runner: QueryRunner): Promise<unknown> {
    const order = singleRowOrders.get(this);
    if (!order) return super.loadRawResults(runner);
    const changes = singleRowQuery(this, order);
    return withChanges(this.expressionMap, changes, () => super.loadRawResults(runner));
  }

  /**
   * For a find with a join and a limit, TypeORM writes the page's ids into the SQL of a second query. Binding them lets
   * all pages share one prepared statement. `portedFrom` would convert the parameters, which are already stored values.
   */
  protected override mergeExpressionMap(changes: Partial<QueryExpressionMap>): this {
    const condition = changes.extraAppendedAndWhereCondition;
    if (!condition || rulesOf(this.dataSource).isPorted) return super.mergeExpressionMap(changes);
    const bind = (id: string, at: number): string => {
      this.setParameter(`orm_distinct_id_${at}`, Number(id));
      return `:orm_distinct_id_${at}`;
    };
    const bound = condition.replace(PAGE_IDS, (ids) => ids.split(', ').map(bind).join(', '));
    return super.mergeExpressionMap({ ...changes, extraAppendedAndWhereCondition: bound });
  }

  protected override getWherePredicateCondition(
    path: string,
    value: unknown,
  ): WhereClauseCondition {
    const stored = storedCondition(this, path, value);
    const condition = super.getWherePredicateCondition(path, stored);
    // nestjs-paginate overwrites the operands of the result with those of the original operator.
    const isReplaced = InstanceChecker.isFindOperator(value) && stored !== value;
    return isReplaced ? { operator: 'brackets', condition } : condition;
  }

  /** @throws DqliteError `MISUSE` for a limit that the original database would reject or round */
  protected override createLimitOffsetExpression(): string {
    const { limit, offset, take, skip } = this.expressionMap;
    // With a join, TypeORM applies `take` and `skip` in a builder of its own, which wraps this query.
    rulesOf(this.dataSource).checkRowCounts?.(limit, offset, take, skip);
    return super.createLimitOffsetExpression();
  }

  /** @throws DqliteError `MISUSE` for `distinctOn()`, which TypeORM would ignore */
  protected override createSelectDistinctExpression(): string {
    if (this.expressionMap.selectDistinctOn.length > 0) {
      throw new DqliteError('MISUSE', {
        what: 'distinctOn()',
        reason:
          'SQLite has no DISTINCT ON; use groupBy(), or filter by ROW_NUMBER() OVER (PARTITION BY ...) in a subquery',
      });
    }
    return super.createSelectDistinctExpression();
  }

  /**
   * A write transaction excludes all other writers from its start, which is stronger than any row lock. A lock
   * therefore needs no SQL, and no row is ever locked by another transaction. TypeORM itself rejects a lock outside a
   * transaction.
   */
  protected override createLockExpression(): string {
    const { lockMode = '' } = this.expressionMap;
    if (!PESSIMISTIC_LOCK.test(lockMode)) return super.createLockExpression();
    if (
      this.queryRunner?.isTransactionActive &&
      this.queryRunner.getReplicationMode() === 'slave'
    ) {
      throw new DqliteError('STATEMENT_REFUSED', {
        statement: `A query with the lock '${lockMode}'`,
        reason: 'a read-only transaction does not block writers; use transaction()',
      });
    }
    return withChanges(this.expressionMap, { lockMode: undefined, lockTables: undefined }, () =>
      super.createLockExpression(),
    );
  }

  /** Counts the distinct concatenations of the selected columns. The name is computed because the method is private. */
  ['computeDistinctCountExpression' as string](columns: readonly string[]): string {
    const { countedValueSql } = rulesOf(this.dataSource);
    const values =
      countedValueSql && columns.length > 1 ? columns.map(countedValueSql) : [...columns];
    return super['computeDistinctCountExpression'](values);
  }
}
