/**
 * TypeORM gives a parameter the first free number. The builder of each `Brackets` starts that search at zero, and
 * `whereInIds()` has one such builder for each composite key. Thousands of keys would therefore take minutes.
 */
import type { ObjectLiteral, QueryBuilder } from 'typeorm';

/** Lets a nested builder start at the outermost builder's first free number. Its parameters keep their names. */
export function skipTakenParameters(builder: QueryBuilder<ObjectLiteral>): void {
  let outermost = builder;
  while (outermost['parentQueryBuilder']) outermost = outermost['parentQueryBuilder'];
  if (outermost === builder) return;
  while (outermost.hasParameter(`orm_param_${outermost['parameterIndex']}`))
    outermost['parameterIndex'] += 1;
  builder['parameterIndex'] = Math.max(builder['parameterIndex'], outermost['parameterIndex']);
}
