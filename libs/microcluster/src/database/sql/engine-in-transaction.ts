/** An engine whose statements join a transaction that the caller begins and ends. */
import type { SqlConnection, SqlEngine } from '@microcluster/dqlite';
import { ForwardingConnection, ForwardingEngine } from '@microcluster/dqlite/internal';

/**
 * Returns an engine that runs every statement in the open transaction of `connection`. Its own BEGIN, COMMIT and
 * ROLLBACK do nothing, so the caller must roll back if a transaction on it fails.
 *
 * @param engine the engine that `connection` belongs to
 */
export function engineInTransaction(engine: SqlEngine, connection: SqlConnection): SqlEngine {
  return new EngineInTransaction(engine, new JoinedConnection(connection));
}

class EngineInTransaction extends ForwardingEngine {
  constructor(
    inner: SqlEngine,
    private readonly connection: SqlConnection,
  ) {
    super(inner);
  }

  override run(...call: Parameters<SqlEngine['run']>): ReturnType<SqlEngine['run']> {
    return this.connection.run(...call);
  }

  override batch(...call: Parameters<SqlEngine['batch']>): ReturnType<SqlEngine['batch']> {
    return this.connection.batch(...call);
  }

  override stream(...call: Parameters<SqlEngine['stream']>): ReturnType<SqlEngine['stream']> {
    return this.connection.stream(...call);
  }

  override acquire(): Promise<SqlConnection> {
    return Promise.resolve(this.connection);
  }

  override open(): Promise<void> {
    return Promise.resolve();
  }

  override close(): Promise<void> {
    return Promise.resolve();
  }
}

class JoinedConnection extends ForwardingConnection {
  override begin(): Promise<void> {
    return Promise.resolve();
  }

  override commit(): Promise<void> {
    return Promise.resolve();
  }

  override rollback(): Promise<void> {
    return Promise.resolve();
  }

  override release(): Promise<void> {
    return Promise.resolve();
  }
}
