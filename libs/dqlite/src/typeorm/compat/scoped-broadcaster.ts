/** Wraps TypeORM's `Broadcaster`, which calls subscribers and entity listeners. */
import type { DataSource } from 'typeorm';
import { Broadcaster } from 'typeorm/subscriber/Broadcaster.js';
import { type ScopeRunner, transactionScopes } from '../transaction-scope.js';
import { outsidePersisting } from './hydrated-values.js';

/**
 * Calls subscribers and listeners inside the transaction of `runner`, which is often a transaction that `save()` has
 * begun.
 */
export function scopedBroadcaster(runner: ScopeRunner): Broadcaster {
  return new Proxy(new Broadcaster(runner), {
    get(broadcaster, name): unknown {
      const member: unknown = Reflect.get(broadcaster, name);
      if (typeof member !== 'function') return member;
      return (...args: unknown[]): unknown => {
        const call = (): unknown => Reflect.apply(member, broadcaster, args);
        if (!hasListeners(runner.dataSource)) return call();
        const scope = { runner, level: runner.currentLevel() };
        return outsidePersisting(() => transactionScopes.run(scope, call));
      };
    },
  });
}

function hasListeners({ subscribers, entityMetadatas }: DataSource): boolean {
  return subscribers.length > 0 || entityMetadatas.some(({ listeners }) => listeners.length > 0);
}
