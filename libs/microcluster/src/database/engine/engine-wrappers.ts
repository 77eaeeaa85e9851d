/**
 * Assembles the wrappers of a daemon's engine. A call from a data source passes them in this order:
 *
 * 1. The gate (`../application/gated-engine.ts`), only for the application. It comes first, because it exists before the
 *    engine does, and because the wait for the database to open must not count as the duration of a transaction.
 * 2. {@link priority}, for the framework and for operators. It precedes the replace guard, whose own queries inherit the
 *    options of the call.
 * 3. The replace guard (`replace-guard.ts`), for the application and for operators. It can delay a call, so it precedes
 *    the wrappers that follow the state of a transaction.
 * 4. The observer, for metrics and for the listeners of local writes. It precedes the space and memory guards, so that
 *    it reports a write that they reject as failed.
 * 5. The space and memory guards (`guarded-engine.ts`). They come last, because they also apply to the code that uses the
 *    runtime's engine without a data source, such as a restore.
 */
import type { SqlEngine } from '@microcluster/dqlite';
import {
  observing,
  type TransactionObserver,
  wrapEngine,
  type Wrapper,
} from '@microcluster/dqlite/internal';
import type { Feature } from '../../settings/features.js';
import { guarding, type Guards } from './guarded-engine.js';
import { guardingReplace } from './replace-guard.js';

export type CallerEngines = Readonly<Record<'application' | 'framework' | 'operator', SqlEngine>>;

/** Lets calls overtake the application's (docs/internals/overload.md). A connection's calls inherit that from `acquire`. */
const priority: Wrapper = () => (call) =>
  call.connection ? call.next() : call.next({ ...call.options, priority: true });

/** Adds steps 2 to 4 to a runtime's engine. */
export function callerEngines(
  engine: SqlEngine,
  features: readonly Feature[],
  observe: TransactionObserver,
): CallerEngines {
  const replaceGuard = guardingReplace(features);
  const observer = observing(observe);
  return {
    application: wrapEngine(engine, ...replaceGuard, observer),
    framework: wrapEngine(engine, priority, observer),
    operator: wrapEngine(engine, priority, ...replaceGuard, observer),
  };
}

/** Adds only step 2 to a runtime's engine, for work that the metrics omit, such as a backup. */
export function withPriority(engine: SqlEngine): SqlEngine {
  return wrapEngine(engine, priority);
}

/** Step 5. The result is a runtime's engine. */
export function guardedEngine(engine: SqlEngine, guards: Guards): SqlEngine {
  return wrapEngine(engine, guarding(guards));
}
