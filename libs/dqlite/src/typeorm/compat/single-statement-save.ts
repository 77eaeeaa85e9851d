/** Knows when `save()` comes to a single statement, which is a transaction by itself: one trip instead of three. */
import {
  type DataSource,
  type EntityMetadata,
  type EntityTarget,
  InstanceChecker,
  type ObjectLiteral,
} from 'typeorm';
import type { RelationMetadata } from 'typeorm/metadata/RelationMetadata.js';

/**
 * The arguments of `save()`, which say that no transaction is needed where that is certain: one entity, and nobody who
 * would run, or could undo, anything else in that transaction. Whoever has said what he wants gets that.
 */
export function sparingTransaction(
  dataSource: DataSource,
  given: readonly unknown[],
): readonly unknown[] {
  const target = given.length > 1 && isTarget(given[0]) ? given[0] : undefined;
  const [entity, options] = target === undefined ? given : given.slice(1);
  if (!isEntity(entity) || dataSource.subscribers.length > 0) return given;
  const type = target ?? entity.constructor;
  if (!dataSource.hasMetadata(type)) return given;
  const metadata = dataSource.getMetadata(type).findInheritanceMetadata(entity);
  if (!isOneStatement(metadata, entity)) return given;
  const settings = { transaction: false, ...(isEntity(options) ? options : {}) };
  return target === undefined ? [entity, settings] : [target, entity, settings];
}

/** The read of dates, versions and defaults does not count: the engine runs it atomically with the write. */
function isOneStatement(metadata: EntityMetadata, entity: ObjectLiteral): boolean {
  return (
    metadata.treeType === undefined &&
    metadata.listeners.every(({ type }) => type === 'after-load') &&
    metadata.relations.every((relation) => isColumn(relation, entity))
  );
}

/** Whether the relation is no more than a column of the entity's own row, or is left as it is. */
function isColumn(relation: RelationMetadata, entity: ObjectLiteral): boolean {
  if (relation.isLazy) return false;
  const value: unknown = relation.getEntityValue(entity);
  if (value === undefined) return true;
  // An entity that refers to itself is inserted first and updated then.
  return relation.isWithJoinColumn && !cascades(relation) && value !== entity;
}

function cascades(relation: RelationMetadata): boolean {
  return relation.isCascadeInsert || relation.isCascadeUpdate;
}

function isTarget(value: unknown): value is EntityTarget<ObjectLiteral> {
  return (
    typeof value === 'function' ||
    typeof value === 'string' ||
    InstanceChecker.isEntitySchema(value)
  );
}

function isEntity(value: unknown): value is ObjectLiteral {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
