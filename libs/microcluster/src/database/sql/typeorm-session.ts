/** Implements `SqlExecutor` and `SqlSession` on TypeORM's query runner. */
import type { DataSource, EntityManager, QueryRunner } from 'typeorm';
import type { SqlExecutor, SqlInput, SqlRow } from '../../settings/schema-update.js';
import type { SqlSession, WithSession } from './sql-session.js';

/** Runs statements through `source`, inside its open transaction if it has one. */
export function executorOf(source: QueryRunner | EntityManager): SqlExecutor {
  const runner = 'manager' in source ? source : source.queryRunner;
  if (runner === undefined) {
    throw new TypeError(
      'This entity manager has no dedicated connection. Use the manager that transaction() passes to its callback',
    );
  }
  return {
    async query(sql, params = []): Promise<SqlRow[]> {
      const { records } = await runner.query(sql, [...params], true);
      return records;
    },
    async execute(sql, params: readonly SqlInput[] = []) {
      const { affected } = await runner.query(sql, [...params], true);
      return { affected: affected ?? 0 };
    },
  };
}

/** Provides sessions on query runners of `dataSource`, each with a dedicated connection. */
export function sessionsOf(dataSource: DataSource): WithSession {
  return async (work) => {
    const queryRunner = dataSource.createQueryRunner();
    try {
      await queryRunner.connect();
      return await work(sessionOf(queryRunner));
    } finally {
      await queryRunner.release();
    }
  };
}

function sessionOf(queryRunner: QueryRunner): SqlSession {
  return {
    ...executorOf(queryRunner),
    queryRunner,
    async transaction(work) {
      await queryRunner.startTransaction();
      let result;
      try {
        result = await work();
        await queryRunner.commitTransaction();
      } catch (error) {
        // Report the original error, even if the rollback fails too.
        if (queryRunner.isTransactionActive)
          await queryRunner.rollbackTransaction().catch(() => undefined);
        throw error;
      }
      return result;
    },
  };
}
