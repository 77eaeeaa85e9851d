/** The builder of updates and soft deletes for `portedFrom: 'mysql'`, which accepts `orderBy()` and `limit()`. */
import {
  type ObjectLiteral,
  type QueryBuilder,
  QueryFailedError,
  type UpdateResult,
} from 'typeorm';
import { DqliteError } from '../../../errors/index.js';
import { difference, requireAllowed } from '../../values/differences.js';
import { requireRowCounts } from '../../values/ported/limits.js';
import { uniqueKeysOf } from '../../values/ported/violations.js';
import { DqliteUpdateQueryBuilder } from '../update-query-builder.js';

export class MysqlUpdateBuilder<E extends ObjectLiteral> extends DqliteUpdateQueryBuilder<E> {
  override async execute(): Promise<UpdateResult> {
    try {
      return await super.execute();
    } catch (error) {
      const what = isDuplicate(error) ? orderedKeyUpdate(this) : undefined;
      throw what ? new DqliteError('MISUSE', { what, reason: UNORDERED }, { cause: error }) : error;
    }
  }

  /** SQLite's UPDATE has no ORDER BY and LIMIT, so a subquery selects the rows. */
  protected override createWhereExpression(): string {
    const where = super.createWhereExpression();
    const { limit } = this.expressionMap;
    if (!limit) return where;
    const table = this.getTableName(this.getMainTableName());
    const source = `${table}${where}${super.createOrderByExpression()}`;
    requireRowCounts(limit);
    return ` WHERE _rowid_ IN (SELECT _rowid_ FROM ${source} LIMIT ${limit})`;
  }

  protected override createOrderByExpression(): string {
    const what = orderedKeyUpdate(this);
    if (what !== undefined) requireAllowed(this.dataSource, [difference(what, UNORDERED)]);
    return '';
  }

  protected override createLimitExpression(): string {
    return '';
  }
}

const UNORDERED =
  'SQLite cannot update rows in a given order, so it can report a temporary duplicate; update them one at a time, or move them to unused values first';

function isDuplicate(error: unknown): boolean {
  return error instanceof QueryFailedError && Reflect.get(error, 'code') === 'ER_DUP_ENTRY';
}

/** Describes an update whose order matters. That is the case only for a unique key, which is checked after each row. */
function orderedKeyUpdate(builder: QueryBuilder<ObjectLiteral>): string | undefined {
  const { mainAlias, valuesSet = {}, orderBys, limit } = builder.expressionMap;
  if (Object.keys(orderBys).length === 0 || limit === 1) return undefined;
  const isComputed = (value: unknown): boolean => typeof value === 'function';
  // Without an entity, any column may be unique.
  const name = mainAlias?.hasMetadata
    ? uniqueKeysOf(mainAlias.metadata)
        .flat()
        .find((column) => isComputed(column.getEntityValue(valuesSet)))?.propertyPath
    : Object.entries(valuesSet).find(([, value]) => isComputed(value))?.[0];
  const table = mainAlias?.hasMetadata ? mainAlias.metadata.tableName : mainAlias?.tablePath;
  return name && `orderBy() in an update that computes the unique column ${name} of ${table}`;
}
