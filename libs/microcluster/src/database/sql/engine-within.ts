/** An engine for work that becomes a part of a transaction which somebody else has begun, and ends. */
import type { SqlConnection, SqlEngine } from '@microcluster/dqlite';
import { ForwardingConnection, ForwardingEngine } from '@microcluster/dqlite/internal';

/**
 * Everything that is done on the engine is done in the open transaction of `connection`. Its own transactions end
 * without effect: one that fails must make the caller roll back.
 *
 * @param engine the one that `connection` belongs to
 */
export function engineWithin(engine: SqlEngine, connection: SqlConnection): SqlEngine {
  return new EngineWithin(engine, new PartOfTransaction(connection));
}

class EngineWithin extends ForwardingEngine {
  constructor(
    inner: SqlEngine,
    private readonly connection: SqlConnection,
  ) {
    super(inner);
  }

  override run(...call: Parameters<SqlEngine['run']>): ReturnType<SqlEngine['run']> {
    return this.connection.run(...call);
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

class PartOfTransaction extends ForwardingConnection {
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
