/** Lets the finds of an entity manager use the cache, unless the application has replaced code on their way. */
import {
  EntityManager,
  type EntityTarget,
  type FindManyOptions,
  type FindOneOptions,
  type FindOptionsWhere,
  type ObjectLiteral,
} from 'typeorm';
import { originalMethods } from '../original-methods.js';
import { baseOf, ownClass } from '../overrides.js';
import { cachedFind, createsOriginalBuilders } from './cached-find.js';

type Where<Entity> = FindOptionsWhere<Entity> | FindOptionsWhere<Entity>[];

const hasOriginalFinds = originalMethods(
  [EntityManager],
  ['find', 'findBy', 'findOne', 'findOneBy'],
);

export class FindingManager extends ownClass(EntityManager) {
  override find<E extends ObjectLiteral>(
    target: EntityTarget<E>,
    options?: FindManyOptions<E>,
  ): Promise<E[]> {
    return isOriginal(this) ? find(this, target, options ?? {}) : super.find(target, options);
  }

  override findBy<E extends ObjectLiteral>(target: EntityTarget<E>, where: Where<E>): Promise<E[]> {
    return isOriginal(this) ? find(this, target, { where }) : super.findBy(target, where);
  }

  override findOne<E extends ObjectLiteral>(
    target: EntityTarget<E>,
    options: FindOneOptions<E>,
  ): Promise<E | null> {
    // TypeORM rejects a call without a condition.
    if (!isOriginal(this) || !options?.where) return super.findOne(target, options);
    return findOne(this, target, options);
  }

  override findOneBy<E extends ObjectLiteral>(
    target: EntityTarget<E>,
    where: Where<E>,
  ): Promise<E | null> {
    return isOriginal(this) ? findOne(this, target, { where }) : super.findOneBy(target, where);
  }
}

function isOriginal(manager: EntityManager): boolean {
  return hasOriginalFinds(baseOf(manager)) && createsOriginalBuilders(manager);
}

async function find<E extends ObjectLiteral>(
  manager: EntityManager,
  target: EntityTarget<E>,
  options: FindManyOptions<E>,
): Promise<E[]> {
  const builder = manager.createQueryBuilder(target, manager.dataSource.getMetadata(target).name);
  return cachedFind(builder, options) ?? builder.setFindOptions(options).getMany();
}

async function findOne<E extends ObjectLiteral>(
  manager: EntityManager,
  target: EntityTarget<E>,
  given: FindOneOptions<E>,
): Promise<E | null> {
  const builder = manager.createQueryBuilder(target, manager.dataSource.getMetadata(target).name);
  const options = { ...given, take: 1 };
  const entities = cachedFind(builder, options);
  return entities ? ((await entities)[0] ?? null) : builder.setFindOptions(options).getOne();
}
