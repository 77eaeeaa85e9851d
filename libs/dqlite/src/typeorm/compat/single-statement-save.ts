/**
 * Detects when `save()` needs only one write. That write is atomic by itself, and takes one round trip instead of
 * three.
 */
import {
  type DataSource,
  type EntityManager,
  type EntityMetadata,
  type EntityTarget,
  InsertQueryBuilder,
  InstanceChecker,
  type ObjectLiteral,
  QueryBuilder,
  SelectQueryBuilder,
  UpdateQueryBuilder,
} from 'typeorm';
import type { RelationMetadata } from 'typeorm/metadata/RelationMetadata.js';
import { registerQueryBuilders } from 'typeorm/query-builder/index.js';
import { createsOriginalBuilders } from './finds/cached-find.js';
import { hasOnlyOriginalMethods } from './overrides.js';

/** One builder of each kind that the write of `save()` uses. */
const samples = new WeakMap<DataSource, readonly object[]>();
const originalFactories = new WeakMap<object, boolean>();

/**
 * Adds `transaction: false` to the arguments of `save()` if that is certain to be safe. That requires a single entity,
 * and no subscriber, listener, cascade or replaced method of a builder that could run other statements or cause a
 * rollback. An explicit `transaction` option wins.
 *
 * @param manager the manager of the query runner that will write
 */
export function skipTransactionIfSingleStatement(
  manager: EntityManager,
  args: readonly unknown[],
): readonly unknown[] {
  const call = parseCall(args);
  if (!isSingleWrite(manager.dataSource, 'save', call) || !writesWithOriginalCode(manager))
    return args;
  const { target, entity, options } = call;
  const settings = { transaction: false, ...options };
  return target === undefined ? [entity, settings] : [target, entity, settings];
}

/** Whether a call of `save()`, `remove()` or a similar method may fail after it has written. An explicit option wins. */
export function needsTransaction(
  dataSource: DataSource,
  method: string,
  args: readonly unknown[],
): boolean {
  const call = parseCall(args);
  return call.options['transaction'] !== false && !isSingleWrite(dataSource, method, call);
}

interface Call {
  readonly target: EntityTarget<ObjectLiteral> | undefined;
  readonly entity: unknown;
  readonly options: ObjectLiteral;
}

function parseCall(args: readonly unknown[]): Call {
  const target = args.length > 1 && isTarget(args[0]) ? args[0] : undefined;
  const [entity, options] = target === undefined ? args : args.slice(1);
  return { target, entity, options: isEntity(options) ? options : {} };
}

function isSingleWrite(dataSource: DataSource, method: string, { target, entity }: Call): boolean {
  if (!isEntity(entity) || dataSource.subscribers.length > 0) return false;
  const type = target ?? entity.constructor;
  if (!dataSource.hasMetadata(type)) return false;
  const metadata = dataSource.getMetadata(type).findInheritanceMetadata(entity);
  return (
    isSingleStatement(metadata, entity) &&
    (method === 'save' || !metadata.relations.some(followsRemoval))
  );
}

function writesWithOriginalCode(manager: EntityManager): boolean {
  const create = (it: DataSource): object[] => [
    new SelectQueryBuilder(it),
    new InsertQueryBuilder(it),
    new UpdateQueryBuilder(it),
  ];
  const isOriginal = (factory: object): boolean =>
    `${registerQueryBuilders}`.includes(`${factory}`);
  return (
    createsOriginalBuilders(manager) &&
    samples.getOrInsertComputed(manager.dataSource, create).every(hasOnlyOriginalMethods) &&
    Object.values<object>(QueryBuilder['queryBuilderRegistry']).every((it) =>
      originalFactories.getOrInsertComputed(it, isOriginal),
    )
  );
}

/** A removal also deletes the rows of a junction table that the entity has not loaded. */
function followsRemoval(relation: RelationMetadata): boolean {
  const { isManyToMany, isCascadeRemove, isCascadeSoftRemove, isCascadeRecover } = relation;
  return isManyToMany || isCascadeRemove || isCascadeSoftRemove || isCascadeRecover;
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
