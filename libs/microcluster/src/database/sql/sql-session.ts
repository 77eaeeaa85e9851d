/** A pinned connection that can run transactions. */
import type { QueryRunner } from 'typeorm';
import type { SqlExecutor } from '../../settings/schema-update.js';

/**
 * One connection. Statements outside {@link transaction} commit individually. A `PRAGMA` that is set outside a
 * transaction applies to the session's later transactions.
 */
export interface SqlSession extends SqlExecutor {
  /** The same connection as a query runner, for TypeORM migrations. Absent if the session does not use TypeORM. */
  readonly queryRunner?: QueryRunner;
  /** Runs `work` in an immediate transaction. Commits if `work` resolves, and rolls back if it rejects. */
  transaction<T>(work: () => Promise<T>): Promise<T>;
}

/** Runs `work` with a session, and always releases it. */
export type WithSession = <T>(work: (session: SqlSession) => Promise<T>) => Promise<T>;
