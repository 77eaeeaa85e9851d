/** A connection on which SQLite itself rejects every write. */
import { isDqliteError } from '@microcluster/dqlite';
import { classify } from '@microcluster/dqlite/internal';
import { specificError } from '../../errors/specific-error.js';
import type { AnyConnection, CallOptions } from './any-connection.js';

const SQLITE_READONLY = 8;

/**
 * Opens a transaction on `connection` that is never committed. The transactions of the caller's statements have no
 * effect, so all statements read one snapshot. The pool discards the connection afterwards, because a pragma has
 * changed it.
 *
 * @returns a connection whose `run` rejects with the reason `QUERY_WRITES` if a statement writes or sets a pragma
 */
export async function readOnly(
  connection: AnyConnection,
  options: CallOptions,
): Promise<AnyConnection> {
  await connection.begin('deferred', options);
  const ignore = (): Promise<void> => Promise.resolve();
  return {
    async run(sql, parameters, callOptions) {
      const { kind, taints } = classify(sql);
      // Reject these pragmas, although SQLite allows them, because some change the whole database process.
      if (kind === 'pragma' && taints) throw queryWrites();
      // It is set every time, because SQLite applies a pragma even after EXPLAIN.
      await connection.run('PRAGMA query_only = 1', [], callOptions);
      try {
        return await connection.run(sql, parameters, callOptions);
      } catch (error) {
        throw isDqliteError(error) && error.sqliteCode === SQLITE_READONLY ? queryWrites() : error;
      }
    },
    stream: (...call) => connection.stream(...call),
    begin: ignore,
    commit: ignore,
    rollback: ignore,
    release: (error) => connection.release(error),
  };
}

function queryWrites(): Error {
  return specificError('QUERY_WRITES', 'the statement would change the database');
}
