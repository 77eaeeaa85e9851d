/** Libraries wrap TypeORM's methods, for example to add a tenant's condition. A cached find must not bypass them. */
import { SelectQueryBuilder } from 'typeorm';

/** The methods that a cached find skips, and through which a wrapper could change its query or its result. */
export const FIND_METHODS: readonly string[] = [
  'applyFindOptions',
  'createJoinExpression',
  'createSelectExpression',
  'createWhereExpression',
  'executeEntitiesAndRawResults',
  'getMany',
  'getOne',
  'getQuery',
  'getQueryAndParameters',
  'getRawAndEntities',
  'getTableName',
  'loadRawResults',
  'setFindOptions',
];

/** A method that was replaced before this module was loaded is recognized by its source, which lacks its name. */
const ORIGINALS = FIND_METHODS.map((name) => {
  const method = methodOf(name);
  return new RegExp(`^(?:async )?${name}\\(`).test(String(method)) && method;
});

export function areFindMethodsOriginal(): boolean {
  return FIND_METHODS.every((name, at) => methodOf(name) === ORIGINALS[at]);
}

function methodOf(name: string): unknown {
  return Reflect.get(SelectQueryBuilder.prototype, name);
}
