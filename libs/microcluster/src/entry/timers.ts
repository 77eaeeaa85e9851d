/**
 * `@microcluster/nest/timers`: timers for a library's background work. They ignore an application's fake timers, and
 * do not inherit the transaction or the trace of the request that starts them. The rules for the cluster's size keep
 * that work from overloading a large cluster.
 */
export { addAbortHandler, removeAbortHandler } from '@microcluster/dqlite/internal/abort-handlers';
export { anySignal } from '@microcluster/dqlite/internal/any-signal';
export {
  BackgroundLoop,
  type BackgroundLoopOptions,
} from '@microcluster/dqlite/internal/background-loop';
export {
  excessContenders,
  isCollector,
  scaledMs,
} from '@microcluster/dqlite/internal/cluster-size';
export { inRootContext } from '@microcluster/dqlite/internal/root-context';
export {
  backoffDelay,
  clearTimeout,
  currentDate,
  nextTurn,
  performance,
  setTimeout,
  sleep,
  type SleepOptions,
} from '@microcluster/dqlite/internal/timers';
