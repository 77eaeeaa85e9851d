/** Wraps TypeORM's `Broadcaster`, which calls subscribers and entity listeners. */
import type { DataSource, QueryRunner } from 'typeorm';
import { Broadcaster } from 'typeorm/subscriber/Broadcaster.js';
import { BroadcasterResult } from 'typeorm/subscriber/BroadcasterResult.js';
import { runAsTask } from '../transactions/late-writes.js';
import { type ScopeRunner, transactionScopes } from '../transactions/transaction-scope.js';
import { outsidePersisting } from './hydrated-values.js';

/**
 * Calls subscribers and listeners inside the transaction of `runner`, which is often a transaction that `save()` has
 * begun. The transaction waits for the asynchronous ones.
 *
 * @param eventRunner the `queryRunner` of the events, which also provides their `manager`
 */
export function scopedBroadcaster(runner: ScopeRunner, eventRunner: QueryRunner): Broadcaster {
  return new Proxy(new Broadcaster(eventRunner), {
    get(broadcaster, name): unknown {
      const member: unknown = Reflect.get(broadcaster, name);
      if (typeof member !== 'function') return member;
      return (...args: unknown[]): unknown => {
        const call = (): unknown => Reflect.apply(member, broadcaster, args);
        if (!hasListeners(runner.dataSource)) return call();
        const scope = { runner, level: runner.currentLevel(), isSubscriber: true };
        // A method either returns a promise, or appends promises to its first argument.
        const promises = args[0] instanceof BroadcasterResult ? args[0].promises : [];
        const earlier = promises.length;
        const appended = (): unknown[] => promises.slice(earlier);
        const result = outsidePersisting(() =>
          transactionScopes.run(scope, () => runAsTask(scope, call, appended)),
        );
        for (const work of [result, ...appended()]) scope.level?.addPending(work);
        return result;
      };
    },
  });
}

function hasListeners({ subscribers, entityMetadatas }: DataSource): boolean {
  return subscribers.length > 0 || entityMetadatas.some(({ listeners }) => listeners.length > 0);
}
