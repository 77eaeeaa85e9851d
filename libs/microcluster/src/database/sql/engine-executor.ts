/** Implements `SqlExecutor` on the engine. Each statement has its own transaction, and skips TypeORM and its logger. */
import type { SqlCallOptions, SqlEngine } from '@microcluster/dqlite';
import type { SqlExecutor, SqlRow } from '../../settings/schema-update.js';

export function engineExecutor(engine: SqlEngine, options: SqlCallOptions): SqlExecutor {
  return {
    async query(sql, params = []): Promise<SqlRow[]> {
      const { columns, rows } = await engine.run(sql, params, options);
      return rows.map((row) => Object.fromEntries(columns.map((name, at) => [name, row[at]])));
    },
    async execute(sql, params = []) {
      return { affected: (await engine.run(sql, params, options)).rowsAffected };
    },
  };
}
