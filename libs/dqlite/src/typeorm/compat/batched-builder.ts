/** Runs a query builder as TypeORM does, but hands its statement to a batch. */
import { types } from 'node:util';
import {
  InstanceChecker,
  type ObjectLiteral,
  QueryBuilder,
  type QueryRunner,
  SelectQueryBuilder,
} from 'typeorm';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import type { QueryExpressionMap } from 'typeorm/query-builder/QueryExpressionMap.js';
import { DqliteError } from '../../errors/index.js';
import { copyParameter } from '../../values.js';
import { type InterceptedQuery, interceptQuery } from './execute-hooks.js';
import { originalMethods } from './original-methods.js';
import { baseOf, hasOnlyOriginalMethods, hasSubclass } from './overrides.js';

export type Builder = QueryBuilder<ObjectLiteral>;

const hasOriginalExecute = originalMethods([QueryBuilder], ['execute']);
const hasOriginalRawMany = originalMethods([SelectQueryBuilder], ['getRawMany']);

/**
 * The application's code can keep state that no copy has, such as a private field or an entry in a WeakMap. The copy of
 * a builder with such code therefore only records its state, and the builder itself runs. These are those builders.
 */
const originals = new WeakMap<Builder, Builder>();
/** The execution that last changed the state of such a builder. */
const executions = new WeakMap<Builder, DisposableStack>();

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

/** Whether the application's code runs when this result of {@link deepCopyOf} is executed. */
export function runsApplicationCode(copy: Builder): boolean {
  return originals.has(copy);
}

/** Copies a builder, which the application may change or execute again. */
export function copyOf(builder: Builder, copy = builder.clone()): Builder {
  // Copy the options too, because clone() drops the values of setOption(), also in the builders that it contains.
  const { options, insertFromSelect, commonTableExpressions } = builder.expressionMap;
  Object.assign(copy.expressionMap, {
    useTransaction: false,
    options: [...options],
    insertFromSelect,
    commonTableExpressions: [...commonTableExpressions],
  });
  return copy;
}

/** Like {@link copyOf}, but shares nothing that the application can change, except the rows (`saved-rows.ts`). */
export function deepCopyOf(builder: Builder): Builder {
  const copy = copyOf(builder, isOriginal(builder) ? builder.clone() : stateOf(builder));
  const { expressionMap: map } = copy;
  const { parameters, insertColumns, returning, onUpdate, orderBys, insertFromSelect } = map;
  Object.assign(map, copyData({ parameters, insertColumns, returning, onUpdate, orderBys }), {
    insertFromSelect: insertFromSelect && deepCopyOf(insertFromSelect),
    commonTableExpressions: map.commonTableExpressions.map(({ alias, options, queryBuilder }) => ({
      alias,
      options: copyData(options),
      queryBuilder: typeof queryBuilder === 'string' ? queryBuilder : deepCopyOf(queryBuilder),
    })),
  });
  return copy;
}

function isOriginal(builder: Builder | string | undefined): boolean {
  if (typeof builder !== 'object') return true;
  const { insertFromSelect, commonTableExpressions: tables } = builder.expressionMap;
  const nested = [insertFromSelect, ...tables.map(({ queryBuilder }) => queryBuilder)];
  return hasOnlyOriginalMethods(builder) && nested.every(isOriginal);
}

function stateOf(builder: Builder): Builder {
  const { expressionMap: map } = builder;
  const copy = Object.create(null, Object.getOwnPropertyDescriptors(builder));
  // A class that declares clone() can also record its private state, which the caller may change after the call.
  const canClone =
    !types.isProxy(builder) && hasSubclass(builder) && Object.hasOwn(baseOf(builder), 'clone');
  originals.set(copy, canClone ? builder.clone() : builder);
  return Object.assign(copy, { expressionMap: { ...map, ...map.clone() } });
}

/** @returns the builder to execute. One of the application has the recorded state until `undo` is disposed. */
function toExecutable(copy: Builder, undo: DisposableStack): Builder {
  const builder = originals.get(copy);
  if (builder === undefined) return copy;
  const other = executions.get(builder) ?? undo;
  if (other !== undo && !other.disposed)
    refuse(
      'a builder that another batch is running',
      'pass a new builder to each batch, also for its subqueries and common table expressions',
    );
  executions.set(builder, undo);
  const { expressionMap: map } = builder;
  const [fields, state] = [Object.getOwnPropertyDescriptors(builder), { ...map }];
  undo.defer(
    () => void Object.assign(Object.defineProperties(builder, fields).expressionMap, state),
  );
  Object.defineProperties(builder, Object.getOwnPropertyDescriptors(copy));
  const { insertFromSelect, commonTableExpressions } = copy.expressionMap;
  const expressionMap = Object.assign(map, copy.expressionMap, {
    insertFromSelect: insertFromSelect && toExecutable(insertFromSelect, undo),
    commonTableExpressions: commonTableExpressions.map(({ queryBuilder: it, ...rest }) => ({
      ...rest,
      queryBuilder: typeof it === 'string' ? it : toExecutable(it, undo),
    })),
  });
  return Object.assign(builder, { expressionMap });
}

/** Copies arrays, plain objects, dates and byte arrays. @param parents ends the recursion in a cycle */
function copyData<T>(value: T, parents?: readonly unknown[]): T;
function copyData(value: unknown, parents: readonly unknown[] = []): unknown {
  if (typeof value !== 'object' || value === null || parents.includes(value)) return value;
  const path = [...parents, value];
  if (Array.isArray(value)) return value.map((it: unknown) => copyData(it, path));
  if (Object.getPrototypeOf(value) !== Object.prototype) return copyParameter(value);
  const copy: Record<string, unknown> = { ...value };
  for (const name of Object.keys(copy)) copy[name] = copyData(copy[name], path);
  return copy;
}

/** @throws DqliteError `STATEMENT_REFUSED` unless one query gives the builder's result */
export function checkBatchable(builder: Builder, isInTransaction: boolean): void {
  if (!InstanceChecker.isSelectQueryBuilder(builder)) return;
  const { expressionMap: map } = builder;
  if (map.lockMode === 'optimistic')
    needsResult('an optimistic lock', 'expectAffected on the write');
  if (map.lockMode !== undefined && !isInTransaction)
    refuse(
      'a lock',
      'a batch cannot hold it for later statements; remove it, or use transaction()',
    );
  if ((map.skip || map.take) && map.joinAttributes.length > 0)
    needsResult('skip() or take() and a join', 'offset() and limit()');
  if (builder['relationMetadatas'].length > 0)
    needsResult("the relation load strategy 'query'", 'joins');
  const columns = map.selectDistinct ? entityColumns(map) : [];
  if (columns[0] && map.mainAlias?.metadata.primaryColumns.some((key) => !columns.includes(key))) {
    refuse(
      'distinct() and no primary key',
      "TypeORM adds the key to build entities; give each column an alias to get raw rows, as in select('shop.city', 'city')",
    );
  }
}

/**
 * Executes a copy from {@link copyOf}, with `query` in place of the runner's method. Subscribers get the runner itself.
 */
export async function executeThrough(
  copy: Builder,
  runner: QueryRunner,
  query: InterceptedQuery,
): Promise<unknown> {
  using undo = new DisposableStack();
  const builder = toExecutable(copy, undo);
  return await (InstanceChecker.isSelectQueryBuilder(builder)
    ? select(builder.cache(false), runner, query)
    : builder.setQueryRunner(interceptQuery(runner, false, query)).execute());
}

async function select(
  copy: SelectQueryBuilder<ObjectLiteral>,
  runner: QueryRunner,
  query: InterceptedQuery,
): Promise<unknown> {
  const { expressionMap: map } = copy;
  const intercepted = interceptQuery(runner, false, (statement) => {
    // By now, TypeORM has added the attributes of @RelationId().
    if (map.relationIdAttributes.some(({ relation }) => !relation.isWithJoinColumn))
      needsResult('relation ids from another table', 'plain SQL');
    return query(statement);
  });
  const obtain = copy['obtainQueryRunner'];
  const queryRunner = runnerOf(copy);
  // Set the runner only for this call, because entities would keep it for their lazy relations.
  copy['obtainQueryRunner'] = (): QueryRunner => {
    try {
      return obtain.call(copy.setQueryRunner(intercepted));
    } finally {
      Object.assign(copy, { queryRunner });
    }
  };
  try {
    if (entityColumns(map).length > 0) return await copy.getMany();
    // Both methods return the raw rows, so call the one that the application has replaced.
    const usesExecute = hasOriginalRawMany(copy) && !hasOriginalExecute(copy);
    return await (usesExecute ? copy.execute() : copy.getRawMany());
  } finally {
    Reflect.deleteProperty(copy, 'obtainQueryRunner');
  }
}

/** The selected columns from which TypeORM builds the main entity. It does not find a column under another alias. */
function entityColumns({ mainAlias, selects }: QueryExpressionMap): readonly ColumnMetadata[] {
  if (!mainAlias?.hasMetadata) return [];
  const { name, metadata } = mainAlias;
  if (selects.some(({ selection }) => selection === name)) return metadata.columns;
  return metadata.columns.filter(({ propertyPath, databaseName }) =>
    selects.some(
      ({ selection, aliasName }) =>
        selection === `${name}.${propertyPath}` &&
        (aliasName === undefined || aliasName === `${name}_${databaseName}`),
    ),
  );
}

function needsResult(feature: string, alternative: string): never {
  refuse(
    feature,
    `a batch cannot wait for its result before it continues; use ${alternative}, or transaction()`,
  );
}

function refuse(feature: string, reason: string): never {
  throw new DqliteError('STATEMENT_REFUSED', { statement: `A query with ${feature}`, reason });
}
