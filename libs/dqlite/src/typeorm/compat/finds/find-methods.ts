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

/** A wrapper of `getMany()` or `getOne()` on one builder still runs, because a cached find begins there. */
const SKIPPED = new Set(FIND_METHODS.filter((name) => name !== 'getMany' && name !== 'getOne'));

export function areFindMethodsOriginal(): boolean {
  return FIND_METHODS.every((name, at) => methodOf(name) === ORIGINALS[at]);
}

export function hasOwnFindMethod(builder: object): boolean {
  return Object.keys(builder).some((name) => SKIPPED.has(name));
}

function methodOf(name: string): unknown {
  return Reflect.get(SelectQueryBuilder.prototype, name);
}
