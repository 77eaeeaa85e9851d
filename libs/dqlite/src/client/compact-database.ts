/** Rebuilds a database without its free pages. This is the only VACUUM that the client sends (dqlite-protocol.md, rule 5). */
import { DqliteError } from '../errors/index.js';
import type { DqliteConnection } from './connection/connection.js';
import { Deadline, type WaitOptions } from './deadline.js';
import type { LeaderConnector } from './leader/leader-connector.js';
import { retrying } from './leader/retry.js';
import { classify, type Statement } from '../sql/statement.js';

/** `classify` rejects VACUUM, which a session must treat like any other change of the schema. */
const VACUUM: Statement = { ...classify('REINDEX'), sql: 'VACUUM', sentSql: 'VACUUM' };

/**
 * Runs VACUUM on the leader. The caller must have checked that every other node can apply it.
 *
 * @param options `deadlineMs` covers the wait for the write lock and the replication
 * @returns the index of the Raft entry
 * @throws DqliteError `STATEMENT_REFUSED` if the leader's engine would lose rowids, `DISK_FULL`, or `OUTCOME_UNKNOWN`
 */
export function compactDatabase(
  connector: LeaderConnector,
  database: string,
  options: WaitOptions,
): Promise<number> {
  const deadline = new Deadline(options);
  const wait = { signal: options.signal };
  return retrying({ deadline, what: 'The compaction' }, async () => {
    // Without the engine's extensions, a connection can wait in the write queue outside a transaction.
    const connection = await connector.connect(wait);
    try {
      await connection.open(database, wait);
      await requireSupport(connection, wait);
      // Keep the copy in memory, or it would be a file in the system's temporary directory.
      await connection.exec('PRAGMA temp_store = MEMORY', [], wait);
      connection.enablePositions();
      await connection.session.exec(VACUUM, [], deadline);
      return connection.position?.index ?? 0;
    } finally {
      connection.close();
    }
  });
}

async function requireSupport(connection: DqliteConnection, wait: WaitOptions): Promise<void> {
  const { rows } = await connection.query('PRAGMA microcluster_can_compact', [], wait);
  if (Number(rows[0]?.[0]) === 1) return;
  throw new DqliteError('STATEMENT_REFUSED', {
    statement: 'VACUUM',
    reason:
      `the database library of the leader at ${connection.address} cannot compact a database. ` +
      'Install the pinned engine of this release (the package @microcluster/engine-linux-<arch>) on every member',
  });
}
