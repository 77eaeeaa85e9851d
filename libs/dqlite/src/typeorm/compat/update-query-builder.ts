/** Completes the entities of an UPDATE with the rows that it stored. */
import {
  type ObjectLiteral,
  type QueryResult,
  type QueryRunner,
  UpdateQueryBuilder,
  type UpdateResult,
} from 'typeorm';
import type { ReturningType } from 'typeorm/driver/types/ReturningType.js';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import type { QueryBuilder } from 'typeorm/query-builder/QueryBuilder.js';
import type { QueryExpressionMap } from 'typeorm/query-builder/QueryExpressionMap.js';
import { hasReturningClause, completingResult } from './execute-hooks.js';
import { executeWrite, writingRunner } from './autocommit.js';
import { withChanges } from './finds/single-row-find.js';
import { hasOnlyOriginalMethods, ownClass } from './overrides.js';
import { isSetOnUpdate } from '../values/defaults.js';
import {
  type BuiltQuery,
  queryAll,
  selectRows,
  toEntityRows,
  withKeyColumns,
} from '../writes/read-back.js';

/** Also for the builder of soft deletes, which has the same methods. */
export class DqliteUpdateQueryBuilder<Entity extends ObjectLiteral> extends ownClass(
  UpdateQueryBuilder,
)<Entity> {
  override execute(): Promise<UpdateResult> {
    return executeWrite(this, () => super.execute());
  }

  protected override obtainQueryRunner(): QueryRunner {
    const runner = super.obtainQueryRunner();
    return writingRunner(this, runner, (update) =>
      updateAndRead(this, runner, update, this.getTableName(this.getMainTableName())),
    );
  }

  /** TypeORM would also return the columns that it reloads, which {@link updateAndRead} reads instead. */
  protected override createReturningExpression(type: ReturningType): string {
    const changes = hasReturningClause(this.expressionMap) ? {} : { extraReturningColumns: [] };
    return withChanges(this.expressionMap, changes, () => super.createReturningExpression(type));
  }
}

/** Runs the UPDATE, followed by a read of the columns that TypeORM reloads for the entities of `whereEntity()`. */
async function updateAndRead<Entity extends ObjectLiteral>(
  builder: QueryBuilder<Entity>,
  runner: QueryRunner,
  update: BuiltQuery,
  table: string,
): Promise<QueryResult> {
  const { expressionMap } = builder;
  const { driver } = builder.dataSource;
  const { mainAlias, whereEntities, wheres, returning } = expressionMap;
  const reloaded = reloadedColumns(expressionMap);
  if (reloaded.length === 0 || !mainAlias?.hasMetadata) return runner.query(...update, true);
  const { metadata } = mainAlias;
  const { primaryColumns } = metadata;
  const requested = Array.isArray(returning)
    ? returning.flatMap((path) => metadata.findColumnsWithPropertyPath(path))
    : [];
  const columns = withKeyColumns(primaryColumns, [...reloaded, ...requested]);
  const parameters: ObjectLiteral = {};
  const keys = whereEntities.map((entity, row) =>
    primaryColumns.map((column, at) => {
      parameters[`key_${row}_${at}`] = driver.preparePersistentValue(
        column.getEntityValue(entity),
        column,
      );
      return `:key_${row}_${at}`;
    }),
  );
  const keyNames = primaryColumns.map(({ databaseName }) => databaseName);
  const select = driver.escapeQueryWithParameters(
    selectRows({ table, columns, keyNames, keys }),
    parameters,
  );

  const [write, read] = await queryAll(runner, update, [select]);
  // If another condition, such as a version check, excluded the entity, it must not get another writer's values.
  const isExcluded =
    write.affected === 0 &&
    (wheres.length > whereEntities.length || !hasOnlyOriginalMethods(builder));
  const rows = toEntityRows(isExcluded ? undefined : read, columns, keys.length);
  // RETURNING yields rows in any order, so a row can be matched to its entity only if there is exactly one.
  if (keys.length === 1 && write.records.length === 1)
    rows[0] = { ...write.records[0], ...rows[0] };
  return completingResult(write, rows, write.records);
}

/** The columns that TypeORM reloads, and those with `onUpdate`. */
export function reloadedColumns(map: QueryExpressionMap): ColumnMetadata[] {
  const { mainAlias, extraReturningColumns, updateEntity, whereEntities } = map;
  if (!updateEntity || whereEntities.length === 0 || !mainAlias?.hasMetadata) {
    return extraReturningColumns;
  }
  return [...extraReturningColumns, ...mainAlias.metadata.columns.filter(isSetOnUpdate)];
}
