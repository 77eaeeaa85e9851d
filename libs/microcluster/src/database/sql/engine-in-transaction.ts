/** An engine whose statements join a transaction that the caller begins and ends. */
import type { SqlConnection, SqlEngine } from '@microcluster/dqlite';
import { WrappedConnection } from '@microcluster/dqlite/internal';

/**
 * Returns an engine that runs every statement in the open transaction of `connection`. Its own BEGIN, COMMIT and
 * ROLLBACK do nothing, so the caller must roll back if a transaction on it fails.
 *
 * @param engine the engine that `connection` belongs to
 */
export function engineInTransaction(engine: SqlEngine, connection: SqlConnection): SqlEngine {
  const ignore = (): Promise<void> => Promise.resolve();
  const joined = new WrappedConnection(connection, ({ method, next }) =>
    method === 'run' || method === 'batch' || method === 'stream' ? next() : ignore(),
  );
  return {
    name: engine.name,
    deadlineMs: engine.deadlineMs,
    get isOpen() {
      return engine.isOpen;
    },
    get stats() {
      return engine.stats;
    },
    run: (...call) => connection.run(...call),
    batch: (...call) => connection.batch(...call),
    stream: (...call) => connection.stream(...call),
    acquire: () => Promise.resolve(joined),
    open: ignore,
    close: ignore,
  };
}
