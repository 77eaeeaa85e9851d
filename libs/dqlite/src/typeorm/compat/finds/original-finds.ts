/** Proves that a shortcut for finds would skip none of the application's code. */
import {
  EntityMetadata,
  FindOptionsUtils,
  type ObjectLiteral,
  QueryBuilder,
  SelectQueryBuilder,
} from 'typeorm';
import { Alias } from 'typeorm/query-builder/Alias.js';
import { JoinAttribute } from 'typeorm/query-builder/JoinAttribute.js';
import { QueryExpressionMap } from 'typeorm/query-builder/QueryExpressionMap.js';
import { RelationIdMetadataToAttributeTransformer } from 'typeorm/query-builder/relation-id/RelationIdMetadataToAttributeTransformer.js';
import { RawSqlResultsToEntityTransformer } from 'typeorm/query-builder/transformer/RawSqlResultsToEntityTransformer.js';
import { originalMethods } from '../original-methods.js';
import { hasOnlyOriginalMethods } from '../overrides.js';
import { hasOriginalEscape } from '../property-names.js';

/** The classes that a builder uses to write its SQL, and to decide how to read the rows. */
const HELPERS = [
  Alias,
  EntityMetadata,
  JoinAttribute,
  QueryExpressionMap,
  RawSqlResultsToEntityTransformer,
  RelationIdMetadataToAttributeTransformer,
].map((type) => ({ prototype: type.prototype, isOriginal: originalMethods([type]) }));
/** The classes that hold a builder's state. An added accessor would replace one of their fields. */
const STATE = [Alias, JoinAttribute, QueryExpressionMap].map((type) => ({
  prototype: type.prototype,
  size: Object.getOwnPropertyNames(type.prototype).filter((it) =>
    `${type} constructor(`.includes(`${it}(`),
  ).length,
}));
const hasOriginalUtilities = originalMethods([FindOptionsUtils], 'static');

export function runsOnlyOriginalCode(builder: SelectQueryBuilder<ObjectLiteral>): boolean {
  return (
    // An application can replace TypeORM's export with a subclass.
    Object.getPrototypeOf(SelectQueryBuilder) === QueryBuilder &&
    hasOnlyOriginalMethods(builder) &&
    hasOriginalEscape(builder.dataSource.driver) &&
    hasOriginalUtilities(FindOptionsUtils) &&
    STATE.every(({ prototype, size }) => Object.getOwnPropertyNames(prototype).length === size) &&
    HELPERS.every(({ prototype, isOriginal }) => isOriginal(prototype))
  );
}
