/**
 * `save()`, `remove()`, `softRemove()` and `recover()` first load the stored entities. This file lets that read use the
 * cache for finds. TypeORM then compares each stored entity with each entity of the call, which blocks the event loop
 * for seconds if there are thousands. This file makes the same comparison, but only between entities with similar keys.
 */
import { types } from 'node:util';
import {
  type EntityManager,
  type EntityMetadata,
  type EntityTarget,
  type FindManyOptions,
  type ObjectLiteral,
  type QueryRunner,
  Repository,
} from 'typeorm';
import type { Subject } from 'typeorm/persistence/Subject.js';
import { SubjectDatabaseEntityLoader } from 'typeorm/persistence/SubjectDatabaseEntityLoader.js';
import { OrmUtils } from 'typeorm/util/OrmUtils.js';
import { MAX_KEYS_PER_CONDITION } from './delete-query-builder.js';
import { cachedFind, createsOriginalBuilders } from './finds/cached-find.js';
import { originalMethods, wrapMethod } from './original-methods.js';
import { SchemaQueryRunner } from './schema-query-runner.js';

type Loader = SubjectDatabaseEntityLoader;
type Target = EntityTarget<ObjectLiteral>;

/** Up to this many entities, TypeORM's comparisons cost less than its query. */
const MAX_UNINDEXED = 100;

const isOriginalLoader = originalMethods([SubjectDatabaseEntityLoader], ['load']);
const isOriginalRepository = originalMethods([Repository], ['createQueryBuilder']);
const isOriginalComparison = originalMethods(
  [OrmUtils],
  ['compareIds', 'deepCompare', 'compare2Objects'],
);

/**
 * TypeORM instantiates its loader itself, so this patches the private method `load` for the whole process. It affects
 * only the query runners of this package.
 */
export function indexLoadedSubjects(): void {
  wrapMethod(SubjectDatabaseEntityLoader, 'load', (load: Loader['load']) => {
    const isOriginal = isOriginalLoader({ load });
    return function (this: Loader, operation): Promise<void> {
      const { queryRunner, subjects } = this;
      if (!isOriginal || !(queryRunner instanceof SchemaQueryRunner))
        return load.call(this, operation);
      const loader = new SubjectDatabaseEntityLoader(
        loadingRunner(queryRunner, subjects),
        subjects,
      );
      return load.call(loader, operation);
    };
  });
}

/** What TypeORM's `load()` uses of a query runner, with the calls that it makes on a builder. */
function loadingRunner(
  { dataSource, manager }: QueryRunner,
  subjects: readonly Subject[],
): QueryRunner {
  const isIndexed = subjects.length > MAX_UNINDEXED && isOriginalComparison(OrmUtils);
  const getRepository = (target: Target): object => ({
    createQueryBuilder: () => ({
      setFindOptions: (options: FindManyOptions) => ({
        whereInIds: (ids: unknown[]) => ({
          async getMany(): Promise<ObjectLiteral[]> {
            if (!isIndexed) return read(manager, target, options, ids);
            const parts = [];
            for (const part of OrmUtils.chunk(ids, MAX_KEYS_PER_CONDITION))
              parts.push(await read(manager, target, options, part));
            match(
              subjects.filter(({ metadata }) => metadata.target === target),
              parts.flat(),
            );
            // Leave no entity for TypeORM to compare.
            return [];
          },
        }),
      }),
    }),
  });
  return { dataSource, manager: { getRepository } } as QueryRunner;
}

function read(
  manager: EntityManager,
  target: Target,
  options: FindManyOptions,
  ids: unknown,
): Promise<ObjectLiteral[]> {
  const repository = manager.getRepository(target);
  const builder = repository.createQueryBuilder();
  const isUnseen =
    !types.isProxy(repository) &&
    isOriginalRepository(repository) &&
    createsOriginalBuilders(repository.manager);
  const cached = isUnseen ? cachedFind(builder, options, ids) : undefined;
  return cached ?? builder.setFindOptions(options).whereInIds(ids).getMany();
}

/** As in TypeORM, each subject gets the first entity with its key. */
function match(subjects: readonly Subject[], entities: readonly ObjectLiteral[]): void {
  const waiting = subjects.filter((it) => it.identifier && !it.databaseEntity);
  const metadata = waiting[0]?.metadata;
  if (metadata === undefined) return;
  const index = Map.groupBy(waiting, ({ identifier }) => hashOf(metadata, identifier));
  for (const entity of entities) {
    const id = metadata.getEntityIdMap(entity);
    const hash = hashOf(metadata, id);
    // A collation can find a row under another spelling of its key, which the key's `equals()` may accept too.
    const similar = index.get(hash) ?? waiting;
    for (const subject of similar) {
      if (!subject.databaseEntity && OrmUtils.compareIds(subject.identifier, id))
        subject.databaseEntity = entity;
    }
    if (similar !== waiting)
      index.set(
        hash,
        similar.filter((it) => !it.databaseEntity),
      );
  }
}

/** Keys that `compareIds()` finds equal have the same hash. An object of the application counts by its stored value. */
function hashOf({ primaryColumns }: EntityMetadata, id: ObjectLiteral = {}): string {
  return primaryColumns
    .map((it) => hashOfValue(it.getEntityValue(id)) ?? hashOfValue(it.getEntityValue(id, true)))
    .join();
}

function hashOfValue(value: unknown): string | undefined {
  // TypeORM compares dates as strings, which have no milliseconds.
  if (value instanceof Date) return String(Math.floor(value.getTime() / 1000));
  if (value instanceof Uint8Array) return value.join(' ');
  return typeof value === 'object' && value !== null ? undefined : String(value);
}
