/** Libraries wrap TypeORM's methods, for example to add a tenant's condition. A cached find must not bypass them. */
import { SelectQueryBuilder } from 'typeorm';

/** The methods that a cached find skips, and through which a wrapper could change its query or its result. */
export const FIND_METHODS: readonly string[] = [
  'applyFindOptions',
  'buildEagerRelations',
  'buildEscapedEntityColumnSelects',
  'buildOrder',
  'buildRelations',
  'buildSelect',
  'createComment',
  'createJoinExpression',
  'createLimitOffsetExpression',
  'createOrderByExpression',
  'createSelectExpression',
  'createWhereExpression',
  'executeEntitiesAndRawResults',
  'getMany',
  'getOne',
  'getQuery',
  'getQueryAndParameters',
  'getRawAndEntities',
  'getTableName',
  'join',
  'loadRawResults',
  'setFindOptions',
];

/** A method that was replaced before this module was loaded is recognized by its source, which lacks its name. */
const ORIGINALS = FIND_METHODS.map((name) => {
  const method = methodOf(name);
  return new RegExp(`^(?:async )?${name}\\(`).test(String(method)) && method;
});

/** A wrapper of these on one builder still runs, because a cached find begins in them. */
const ENTRY_POINTS = new Set(['getMany', 'getOne']);

export function areFindMethodsOriginal(builder: object): boolean {
  return FIND_METHODS.every(
    (name, at) =>
      methodOf(name) === ORIGINALS[at] && (!Object.hasOwn(builder, name) || ENTRY_POINTS.has(name)),
  );
}

function methodOf(name: string): unknown {
  return Reflect.get(SelectQueryBuilder.prototype, name);
}
