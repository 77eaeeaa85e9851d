/**
 * Detects when `save()` needs only one write. That write is atomic by itself, and takes one round trip instead of
 * three.
 */
import {
  type DataSource,
  type EntityMetadata,
  type EntityTarget,
  InstanceChecker,
  type ObjectLiteral,
} from 'typeorm';
import type { RelationMetadata } from 'typeorm/metadata/RelationMetadata.js';

/**
 * Adds `transaction: false` to the arguments of `save()` if that is certain to be safe. That requires a single entity,
 * and no subscriber, listener or cascade that could run other statements or cause a rollback. An explicit `transaction`
 * option wins.
 */
export function skipTransactionIfSingleStatement(
  dataSource: DataSource,
  args: readonly unknown[],
): readonly unknown[] {
  const target = args.length > 1 && isTarget(args[0]) ? args[0] : undefined;
  const [entity, options] = target === undefined ? args : args.slice(1);
  if (!isEntity(entity) || dataSource.subscribers.length > 0) return args;
  const type = target ?? entity.constructor;
  if (!dataSource.hasMetadata(type)) return args;
  const metadata = dataSource.getMetadata(type).findInheritanceMetadata(entity);
  if (!isSingleStatement(metadata, entity)) return args;
  const settings = { transaction: false, ...(isEntity(options) ? options : {}) };
  return target === undefined ? [entity, settings] : [target, entity, settings];
}

/** The read of dates, versions and defaults does not count, because the engine runs it atomically with the write. */
function isSingleStatement(metadata: EntityMetadata, entity: ObjectLiteral): boolean {
  return (
    metadata.treeType === undefined &&
    metadata.listeners.every(({ type }) => type === 'after-load') &&
    metadata.relations.every((relation) => isColumn(relation, entity))
  );
}

/** Whether the relation is only a column of the entity's own row, or is not being changed. */
function isColumn(relation: RelationMetadata, entity: ObjectLiteral): boolean {
  if (relation.isLazy) return false;
  const value: unknown = relation.getEntityValue(entity);
  if (value === undefined) return true;
  // Exclude an entity that refers to itself, because it needs an INSERT and then an UPDATE.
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
