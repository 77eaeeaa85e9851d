/**
 * `@microcluster/nest/timers`: timers for a library's background work. They ignore an application's fake timers, and
 * do not inherit the transaction or the trace of the request that starts them.
 */
export { anySignal } from '@microcluster/dqlite/internal/any-signal';
export { inRootContext } from '@microcluster/dqlite/internal/root-context';
export {
  clearTimeout,
  currentDate,
  nextTurn,
  performance,
  setTimeout,
  sleep,
  type SleepOptions,
} from '@microcluster/dqlite/internal/timers';
