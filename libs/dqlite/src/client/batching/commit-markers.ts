/**
 * Resolves a batch whose COMMIT response was lost. Each batch writes a sequence number as a marker, which the client
 * can read back.
 */
import { randomInt } from 'node:crypto';
import type { SqlParameter } from '../../values.js';
import { encodeRequest } from '../../wire/index.js';
import type { SqlSession } from '../connection/sql-session.js';
import type { PreparedWrite } from '../connection/write-batch.js';
import type { Deadline } from '../deadline.js';
import { classify, type Statement } from '../../sql/statement.js';

/** Rows older than this by the leader's clock are deleted. A row that is deleted too early only makes an outcome unknown. */
const RETENTION_SECONDS = 30 * 24 * 3600;

/**
 * The table is created on demand and may be missing at any time, so other releases and programs need not know about it.
 */
const CREATE = classify(
  `CREATE TABLE IF NOT EXISTS core_commits (
  client INTEGER PRIMARY KEY NOT NULL,
  number INTEGER NOT NULL,
  checks INTEGER NOT NULL DEFAULT 0,
  time   INTEGER NOT NULL
)`,
);
const NOW = `CAST(strftime('%s', 'now') AS INTEGER)`;
const WRITE = classify(
  `INSERT INTO core_commits (client, number, time) VALUES (?, ?, ${NOW})
  ON CONFLICT (client) DO UPDATE SET number = excluded.number, time = excluded.time`,
);
const DELETE_EXPIRED = classify(
  `DELETE FROM core_commits WHERE time < ${NOW} - ${RETENTION_SECONDS}`,
);
/** Must change a row, because a write that changes nothing is not committed. Must not recreate a deleted row. */
const CHECK = classify('UPDATE core_commits SET checks = checks + 1 WHERE client = ?');
const READ = classify('SELECT number FROM core_commits WHERE client = ?');

/** The markers of one client, which commits one batch at a time. */
export class CommitMarkers {
  #client = 0;
  #isRegistered = false;
  #last = 0;

  /** Whether {@link register} has succeeded. */
  get isRegistered(): boolean {
    return this.#isRegistered;
  }

  /**
   * Commits the client's row. Without it, a first batch that did not commit would look like a batch whose row was
   * deleted.
   *
   * @throws DqliteError; the call is safe to retry
   */
  async register(session: SqlSession, deadline: Deadline): Promise<void> {
    // A new id for each attempt, so that a delayed attempt can never reset the row that is in use.
    this.#client = randomInt(1, 2 ** 48 - 1);
    const first = [write(CREATE), write(DELETE_EXPIRED), write(WRITE, [this.#client, 0])];
    await session.runBatch(deadline, () => ({ first, writes: [], deadline }));
    this.#isRegistered = true;
  }

  /** Returns the next sequence number, and the writes that must run first in its batch. */
  next(): { readonly number: number; readonly writes: readonly PreparedWrite[] } {
    const number = ++this.#last;
    return { number, writes: [write(CREATE), write(WRITE, [this.#client, number])] };
  }

  /**
   * Returns whether the latest batch, identified by `number`, was committed. If it was not, it never will be. This
   * method first commits a write to the same database. On the same leader, that write waits until the batch's
   * transaction has ended. On a new leader, committing it discards every entry that the old leader had not replicated.
   *
   * @returns undefined if the client's row is missing, because it may have been deleted after the batch committed
   * @throws DqliteError if that write may not have been committed; retry with a session on the leader
   */
  async isCommitted(
    number: number,
    session: SqlSession,
    deadline: Deadline,
  ): Promise<boolean | undefined> {
    const { rowsAffected } = await session.exec(CHECK, [this.#client], deadline);
    if (rowsAffected === 0) return undefined;
    const [row] = (await session.query(READ, [this.#client], deadline)).rows;
    return row === undefined ? undefined : row[0] === number;
  }
}

function write(statement: Statement, parameters: readonly SqlParameter[] = []): PreparedWrite {
  const { sql } = statement;
  const frame = encodeRequest({ type: 'exec-sql', sql, parameters });
  return [{ statement, parameters, frame }];
}
