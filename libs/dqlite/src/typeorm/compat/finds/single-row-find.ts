/**
 * For `take(1)` with a join, as in `findOne()`, TypeORM selects the key of the first entity, and then the rows with that
 * key. If no join can multiply rows, one query returns the same row.
 */
import assert from 'node:assert';
import {
  InstanceChecker,
  type ObjectLiteral,
  type OrderByCondition,
  SelectQueryBuilder,
} from 'typeorm';
import type { Alias } from 'typeorm/query-builder/Alias.js';
import type { JoinAttribute } from 'typeorm/query-builder/JoinAttribute.js';
import type { QueryExpressionMap } from 'typeorm/query-builder/QueryExpressionMap.js';
import { rulesOf } from '../../values/value-rules.js';
import { runsOnlyOriginalCode } from './original-finds.js';

type Builder = SelectQueryBuilder<ObjectLiteral>;
type Changes = {
  readonly [Name in keyof QueryExpressionMap]?: QueryExpressionMap[Name] | undefined;
};

/** The alias of the subquery that has all matching rows. */
const ROWS = 'matches';

interface QueryColumn {
  /** The form in `select()` and `orderBy()`: `alias.property`. */
  readonly path: string;
  /** The name in the result, in lower case, because SQLite ignores the case. */
  readonly name: string;
  readonly isSelected: boolean;
  /** SQLite can evaluate such an expression for every row that it sorts, whereas TypeORM's first query omits it. */
  readonly isComputed: boolean;
}

/** @returns the order that selects the row, or undefined if the result or error of one query could differ from TypeORM's */
export function singleRowOrder(builder: Builder): OrderByCondition | undefined {
  const { expressionMap: map, dataSource } = builder;
  const { mainAlias, joinAttributes: joins } = map;
  if (map.take !== 1 || map.skip || joins.length === 0 || !mainAlias?.hasMetadata) return undefined;
  const { cache } = dataSource.options;
  const isCached = map.cache ?? (typeof cache === 'object' && cache.alwaysEnabled);
  if (isCached || rulesOf(dataSource).isPorted) return undefined;
  if (!runsOnlyOriginalCode(builder)) return undefined;
  if (!joins.every(joinsOneRow) || !isPlainSelect(map)) return undefined;

  const columns = columnsOf(map);
  const selectsOnlyColumns = map.selects.every(
    ({ selection, aliasName }) =>
      !aliasName &&
      (map.aliases.some(({ name }) => name === selection) ||
        columns.some(({ path }) => path === selection)),
  );
  if (!selectsOnlyColumns || columns.some((it) => it.isSelected && it.isComputed)) return undefined;

  const order = { ...map.allOrderBys };
  for (const key of mainAlias.metadata.primaryColumns)
    order[`${mainAlias.name}.${key.propertyPath}`] ??= 'ASC';
  if (!Object.keys(order).every((path) => isSortable(path, columns))) return undefined;
  return hasComment(map) ? undefined : order;
}

/**
 * Returns the changes that turn the builder's query into the single query. Like the clones that TypeORM uses for its
 * two queries, it does not add the keys of joined entities.
 *
 * SQLite copies all selected columns of a row into its sorter. Unless the find names a key, a subquery therefore sorts
 * only the keys, as TypeORM's first query does.
 */
export function singleRowQuery(builder: Builder, order: OrderByCondition): Changes {
  builder['validateOrderByCondition'](order);
  const { expressionMap: map, dataSource } = builder;
  const { name: alias, metadata } = mainAliasOf(map);
  const keys = metadata.primaryColumns;
  const where = builder['findOptions'].where;
  if (keys.every((key) => isSingleValue(Reflect.get(Object(where), key.propertyPath))))
    return { queryEntity: false, orderBys: order, limit: 1 };

  const unsorted: Changes = { queryEntity: false, orderBys: {}, options: ['disable-global-order'] };
  const rows = withChanges(map, unsorted, () => builder.getQuery());
  const [, sorted] = withChanges(map, { orderBys: order }, () =>
    builder['createOrderByCombinedWithSelectExpression'](ROWS),
  );
  const names = keys.map(({ databaseName }) => builder.escape(`${alias}_${databaseName}`));
  const first = new SelectQueryBuilder(dataSource)
    .select(names)
    .from(`(${rows})`, ROWS)
    .orderBy(sorted)
    .limit(1);
  const paths = keys.map((key) => `${builder.escape(alias)}.${builder.escape(key.databaseName)}`);
  return {
    ...unsorted,
    // The subquery has applied the condition, and each join has one row.
    wheres: [],
    extraAppendedAndWhereCondition: `(${paths.join(', ')}) = (${first.getQuery()})`,
  };
}

/** Changes a builder for the synchronous part of `work`, which costs much less than a clone. */
export function withChanges<T>(map: QueryExpressionMap, changes: Changes, work: () => T): T {
  const original: Record<string, unknown> = {};
  for (const name of Object.keys(changes)) original[name] = Reflect.get(map, name);
  Object.assign(map, changes);
  try {
    return work();
  } finally {
    Object.assign(map, original);
  }
}

/** For a builder on which `from()` has been called. */
export function mainAliasOf({ mainAlias }: QueryExpressionMap): Alias {
  assert(mainAlias);
  return mainAlias;
}

function isSingleValue(condition: unknown): boolean {
  if (InstanceChecker.isFindOperator(condition)) return condition.type === 'equal';
  return condition !== undefined && condition !== null;
}

/** `isMany` is not this test, because it is also false for custom joins and inverse one-to-one relations. */
function joinsOneRow({ relation }: JoinAttribute): boolean {
  if (!relation?.isManyToOne && !relation?.isOneToOneOwner) return false;
  return relation.inverseEntityMetadata.primaryColumns.every((key) =>
    relation.joinColumns.some(({ referencedColumn }) => referencedColumn === key),
  );
}

/** Whether the query reads only the main table and its joins, and returns each of their rows. */
function isPlainSelect(map: QueryExpressionMap): boolean {
  const { aliases, groupBys, havings, commonTableExpressions } = map;
  return (
    aliases.length === map.joinAttributes.length + 1 &&
    aliases.every((it) => it.hasMetadata && !it.subQuery && it.metadata.tableType !== 'view') &&
    groupBys.length + havings.length + commonTableExpressions.length === 0 &&
    map.limit === undefined &&
    map.offset === undefined &&
    !map.selectDistinct &&
    !map.subQuery
  );
}

/** A comment at the end of a condition would swallow the limit, whereas it fails TypeORM's first query. */
function hasComment({ wheres, joinAttributes }: QueryExpressionMap): boolean {
  const conditions = [...wheres, ...joinAttributes].map(({ condition }) => condition);
  return conditions.some((it) => typeof it === 'string' && /--|\/\*/.test(it));
}

function columnsOf({ aliases, selects }: QueryExpressionMap): readonly QueryColumn[] {
  const selections = new Set(selects.map(({ selection }) => selection));
  return aliases.flatMap(({ name: alias, metadata }) =>
    metadata.columns.map((column) => {
      const path = `${alias}.${column.propertyPath}`;
      return {
        path,
        name: `${alias}_${column.databaseName}`.toLowerCase(),
        isSelected: selections.has(path) || (column.isSelect && selections.has(alias)),
        isComputed: column.isVirtualProperty || column.type === 'jsonb',
      };
    }),
  );
}

/** TypeORM sorts by names in the result. It fails for a missing name, and can take another column of the same name. */
function isSortable(path: string, columns: readonly QueryColumn[]): boolean {
  const column = columns.find((it) => it.path === path);
  if (!column?.isSelected) return false;
  return columns.every((it) => it === column || (it.path !== path && it.name !== column.name));
}
