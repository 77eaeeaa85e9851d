/**
 * A transaction sees its running statements and subscribers, and waits for them. This file reports the rest of TypeORM's
 * work: calls to the result cache, and the two operations that use one query runner after another.
 */
import {
  type DataSource,
  type FindTreeOptions,
  type ObjectLiteral,
  type RelationQueryBuilder,
  TreeRepository,
} from 'typeorm';
import { ambientLevel, keepAmbientTransaction } from '../transactions/transaction-scope.js';
import { afterQueuedWrites } from '../transactions/optimistic/after-queued-writes.js';
import { TransactionalQueryRunner } from '../transactions/transactional-query-runner.js';

export class AmbientTreeRepository<Entity extends ObjectLiteral> extends TreeRepository<Entity> {
  override findTrees(options?: FindTreeOptions): Promise<Entity[]> {
    return keepAmbientTransaction(this.manager.dataSource.driver, () => super.findTrees(options));
  }
}

export function ambientRelationBuilder<Entity extends ObjectLiteral>(
  builder: RelationQueryBuilder<Entity>,
  { driver }: DataSource,
): RelationQueryBuilder<Entity> {
  for (const name of ['set', 'add', 'remove'] as const) {
    const write = builder[name].bind(builder);
    builder[name] = (value: unknown): Promise<void> =>
      keepAmbientTransaction(driver, () =>
        afterQueuedWrites(driver, Reflect.get(builder, 'queryRunner'), () => write(value)),
      );
  }
  const addAndRemove = builder.addAndRemove.bind(builder);
  builder.addAndRemove = (added: unknown, removed: unknown): Promise<void> =>
    keepAmbientTransaction(driver, () => addAndRemove(added, removed));
  return builder;
}

/** Applications can share one cache between data sources. */
const trackedCaches = new WeakSet<object>();

/**
 * A cache such as Redis makes a query wait between its statements. An optimistic transaction bypasses the cache, because
 * it can check only the results that come from the database. So does a read transaction, whose results must come from
 * its snapshot, and which cannot write to the cache's table.
 */
export function trackCacheCalls({ queryResultCache: cache }: DataSource): void {
  if (cache === undefined || trackedCaches.has(cache)) return;
  trackedCaches.add(cache);
  for (const name of ['getFromCache', 'storeInCache'] as const) {
    const method = cache[name];
    Reflect.set(cache, name, (...args: readonly unknown[]): unknown => {
      const runner = args.at(-1);
      if (!(runner instanceof TransactionalQueryRunner)) return Reflect.apply(method, cache, args);
      const level = runner.currentLevel();
      if ([level, ambientLevel(runner.driver)].some((it) => it?.isOptimistic || it?.isReadOnly))
        return Promise.resolve();
      const call: unknown = Reflect.apply(method, cache, args);
      level?.addPending(call);
      return call;
    });
  }
}
