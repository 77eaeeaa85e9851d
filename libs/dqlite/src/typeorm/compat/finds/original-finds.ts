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
import { originalMethods, plainFields } from '../original-methods.js';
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
const hasPlainMap = plainFields(QueryExpressionMap);
const hasPlainAliases = plainFields(Alias, ['name', 'subQuery', 'tablePath']);
const hasOriginalUtilities = originalMethods([FindOptionsUtils], 'static');

export function runsOnlyOriginalCode(builder: SelectQueryBuilder<ObjectLiteral>): boolean {
  return (
    // An application can replace TypeORM's export with a subclass.
    Object.getPrototypeOf(SelectQueryBuilder) === QueryBuilder &&
    hasOnlyOriginalMethods(builder) &&
    hasOriginalEscape(builder.dataSource.driver) &&
    hasOriginalUtilities(FindOptionsUtils) &&
    hasPlainMap() &&
    hasPlainAliases() &&
    HELPERS.every(({ prototype, isOriginal }) => isOriginal(prototype))
  );
}
