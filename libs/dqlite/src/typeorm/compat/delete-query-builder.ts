/** The DELETE builder of the data source. */
import {
  DeleteQueryBuilder,
  type DeleteResult,
  type ObjectLiteral,
  type QueryRunner,
} from 'typeorm';
import type { WhereClauseCondition } from 'typeorm/query-builder/WhereClause.js';
import { OrmUtils } from 'typeorm/util/OrmUtils.js';
import { executeWrite, writingRunner } from './autocommit.js';
import { ownClass } from './overrides.js';

/** SQLite stops planning a chain of several thousand keys, and then tests each row against all of them. */
export const MAX_KEYS_PER_CONDITION = 1000;

export class DqliteDeleteQueryBuilder<Entity extends ObjectLiteral> extends ownClass(
  DeleteQueryBuilder,
)<Entity> {
  override execute(): Promise<DeleteResult> {
    return executeWrite(this, () => super.execute());
  }

  protected override obtainQueryRunner(): QueryRunner {
    return writingRunner(this, super.obtainQueryRunner());
  }

  /** Splits the keys of a large `remove()` among subqueries. It stays one statement, because rows can refer to each other. */
  protected override getWhereCondition(
    where: Parameters<DeleteQueryBuilder<Entity>['getWhereCondition']>[0],
  ): WhereClauseCondition {
    const condition = super.getWhereCondition(where);
    const { mainAlias } = this.expressionMap;
    const isLong = Array.isArray(condition) && condition.length > MAX_KEYS_PER_CONDITION;
    if (!isLong || !Array.isArray(where) || !mainAlias?.hasMetadata) return condition;
    const { metadata } = mainAlias;
    const isKey = (it: ObjectLiteral): boolean =>
      OrmUtils.deepCompare(it, metadata.getEntityIdMap(it));
    if (!where.every(isKey)) return condition;
    const key = metadata.primaryColumns.map((it) => this.escape(it.databaseName)).join(', ');
    const select = `SELECT ${key} FROM ${this.getTableName(this.getMainTableName())} WHERE `;
    const selects = OrmUtils.chunk(condition, MAX_KEYS_PER_CONDITION).map(
      (part) => select + this.createWhereClausesExpression(part),
    );
    return `(${key}) IN (SELECT * FROM (${selects.join(' UNION ALL ')}))`;
  }
}
