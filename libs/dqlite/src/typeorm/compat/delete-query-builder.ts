/** The DELETE builder of the data source. */
import {
  DeleteQueryBuilder,
  type DeleteResult,
  type ObjectLiteral,
  type QueryRunner,
} from 'typeorm';
import type { WhereClauseCondition } from 'typeorm/query-builder/WhereClause.js';
import { executeWrite, writingRunner } from './autocommit.js';
import { storedCondition } from './finds/find-conditions.js';
import { ownClass } from './overrides.js';
import { withColumnNames } from './property-names.js';

/** Converts the operands of conditions to their stored form. */
export class DqliteDeleteQueryBuilder<Entity extends ObjectLiteral> extends ownClass(
  DeleteQueryBuilder,
)<Entity> {
  override execute(): Promise<DeleteResult> {
    return executeWrite(this, () => super.execute());
  }

  protected override obtainQueryRunner(): QueryRunner {
    return writingRunner(this, super.obtainQueryRunner());
  }

  protected override replacePropertyNamesForTheWholeQuery(sql: string): string {
    return withColumnNames(this, sql, () => super.replacePropertyNamesForTheWholeQuery(sql));
  }

  protected override getWherePredicateCondition(
    path: string,
    value: unknown,
  ): WhereClauseCondition {
    return super.getWherePredicateCondition(path, storedCondition(this, path, value));
  }
}
