/** An engine whose calls overtake the application's (docs/internals/overload.md). */
import type {
  SqlAcquireOptions,
  SqlBatchOptions,
  SqlBatchStatement,
  SqlCallOptions,
  SqlConnection,
  SqlEngine,
  SqlParameter,
  SqlResult,
  SqlRow,
} from '@microcluster/dqlite';
import { ForwardingEngine } from '@microcluster/dqlite/internal';

export function withPriority(engine: SqlEngine): SqlEngine {
  return new PriorityEngine(engine);
}

class PriorityEngine extends ForwardingEngine {
  override run(
    sql: string,
    parameters?: readonly SqlParameter[],
    options?: SqlCallOptions,
  ): Promise<SqlResult> {
    return super.run(sql, parameters, { ...options, priority: true });
  }

  override batch(
    statements: readonly SqlBatchStatement[],
    options?: SqlBatchOptions,
  ): Promise<readonly SqlResult[]> {
    return super.batch(statements, { ...options, priority: true });
  }

  override stream(
    sql: string,
    parameters?: readonly SqlParameter[],
    options?: SqlCallOptions,
  ): AsyncIterable<SqlRow> {
    return super.stream(sql, parameters, { ...options, priority: true });
  }

  /** The statements on a connection inherit its priority. */
  override acquire(options?: SqlAcquireOptions): Promise<SqlConnection> {
    return super.acquire({ ...options, priority: true });
  }
}
