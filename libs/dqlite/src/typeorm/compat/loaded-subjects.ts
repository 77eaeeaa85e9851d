/**
 * `save()`, `remove()`, `softRemove()` and `recover()` first load the stored entities. TypeORM then compares each of them
 * with each entity of the call, which blocks the event loop for seconds if there are thousands. This file makes the same
 * comparison, but only between entities whose keys can be equal.
 */
import type { EntityTarget, ObjectLiteral, QueryRunner } from 'typeorm';
import type { Subject } from 'typeorm/persistence/Subject.js';
import { SubjectDatabaseEntityLoader } from 'typeorm/persistence/SubjectDatabaseEntityLoader.js';
import { OrmUtils } from 'typeorm/util/OrmUtils.js';
import { SchemaQueryRunner } from './schema-query-runner.js';

/** Up to this many entities, TypeORM's comparisons cost less than its query. */
const MAX_UNINDEXED = 100;
let isPatched = false;

/**
 * TypeORM instantiates its loader itself, so this patches the private method `load` for the whole process. It affects
 * only the query runners of this package.
 */
export function indexLoadedSubjects(): void {
  if (isPatched) return;
  isPatched = true;
  const { prototype } = SubjectDatabaseEntityLoader;
  const { load } = prototype;
  prototype.load = function (this: SubjectDatabaseEntityLoader, operation): Promise<void> {
    const { queryRunner, subjects } = this;
    if (subjects.length <= MAX_UNINDEXED || !(queryRunner instanceof SchemaQueryRunner))
      return load.call(this, operation);
    const value = matchingRunner(queryRunner, subjects);
    return load.call(Object.create(this, { queryRunner: { value } }), operation);
  };
}

/** What the loader uses of a query runner. Its query matches the entities itself, and returns none. */
function matchingRunner(
  { dataSource, manager }: QueryRunner,
  subjects: readonly Subject[],
): object {
  const getRepository = (target: EntityTarget<ObjectLiteral>): object => ({
    createQueryBuilder(): object {
      const builder = manager.getRepository(target).createQueryBuilder();
      const { getMany } = builder;
      builder.getMany = async (): Promise<ObjectLiteral[]> => {
        const group = subjects.filter(({ metadata }) => metadata.target === target);
        match(group, await getMany.call(builder));
        return [];
      };
      return builder;
    },
  });
  return { dataSource, manager: { getRepository } };
}

/** As in TypeORM, each subject gets the first entity with its key. */
function match(subjects: readonly Subject[], entities: readonly ObjectLiteral[]): void {
  const index = new Map<string, Subject[]>();
  for (const subject of subjects) {
    const hash = hashOf(subject.identifier);
    const similar = index.get(hash);
    if (similar) similar.push(subject);
    else index.set(hash, [subject]);
  }
  for (const entity of entities) {
    const id = subjects[0]?.metadata.getEntityIdMap(entity);
    for (const subject of index.get(hashOf(id)) ?? []) {
      if (!subject.databaseEntity && OrmUtils.compareIds(subject.identifier, id))
        subject.databaseEntity = entity;
    }
  }
}

/** Keys that `compareIds()` finds equal have the same hash. It omits objects that have their own rule for equality. */
function hashOf(key: unknown): string {
  if (typeof key !== 'object' || key === null) return String(key);
  if (key.constructor !== Object || 'equals' in key) return '';
  const names = Object.keys(key).toSorted();
  return names.map((name) => hashOf(Reflect.get(key, name))).join();
}
