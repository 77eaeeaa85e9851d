/** Runs a query builder as TypeORM does, but hands its statement to a batch. */
import {
  InstanceChecker,
  type ObjectLiteral,
  type QueryBuilder,
  type QueryRunner,
  type SelectQueryBuilder,
} from 'typeorm';
import { DqliteError } from '../../errors/index.js';
import { type InterceptedQuery, interceptQuery } from './execute-hooks.js';

export type Builder = QueryBuilder<ObjectLiteral>;

/** A relation builder is not one of them, because its methods run their statements at once. */
export function isBuilder(value: unknown): value is Builder {
  return (
    InstanceChecker.isSelectQueryBuilder(value) ||
    InstanceChecker.isInsertQueryBuilder(value) ||
    InstanceChecker.isUpdateQueryBuilder(value) ||
    InstanceChecker.isDeleteQueryBuilder(value) ||
    InstanceChecker.isSoftDeleteQueryBuilder(value)
  );
}

/** The query runner that the builder was created with, if any. */
export function runnerOf(builder: Builder): QueryRunner | undefined {
  return builder['queryRunner'];
}

/** Executes a copy of the builder, with `query` in place of the runner's method. Subscribers get the runner itself. */
export function executeThrough(
  builder: Builder,
  runner: QueryRunner,
  query: InterceptedQuery,
): Promise<unknown> {
  if (InstanceChecker.isSelectQueryBuilder(builder)) return select(builder, runner, query);
  const copy = builder.clone().useTransaction(false);
  return copy.setQueryRunner(interceptQuery(runner, false, query)).execute();
}

async function select(
  builder: SelectQueryBuilder<ObjectLiteral>,
  runner: QueryRunner,
  query: InterceptedQuery,
): Promise<unknown> {
  const copy = builder.clone().useTransaction(false).cache(false);
  const { expressionMap: map } = copy;
  if (map.lockMode === 'optimistic') refuse('an optimistic lock', 'expectAffected on the write');
  if ((map.skip || map.take) && map.joinAttributes.length > 0)
    refuse('skip() or take() and a join', 'offset() and limit()');
  if (builder['relationMetadatas'].length > 0)
    refuse("the relation load strategy 'query'", 'joins');
  // Entities would keep the runner of setQueryRunner() for their lazy relations.
  copy['obtainQueryRunner'] = (): QueryRunner =>
    interceptQuery(runner, false, (statement) => {
      // By now, TypeORM has added the attributes of @RelationId().
      if (map.relationIdAttributes.some(({ relation }) => !relation.isWithJoinColumn))
        refuse('relation ids from another table', 'plain SQL');
      return query(statement);
    });
  if (!map.mainAlias?.hasMetadata) return copy.getRawMany();
  const { entities, raw } = await copy.getRawAndEntities();
  return entities.length > 0 ? entities : raw;
}

function refuse(feature: string, alternative: string): never {
  throw new DqliteError('STATEMENT_REFUSED', {
    statement: `A query with ${feature}`,
    reason: `a batch cannot wait for its result before it continues; use ${alternative}, or transaction()`,
  });
}
