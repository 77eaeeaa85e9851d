/** Disables foreign key enforcement during migrations, and detects the orphaned rows that they leave. */
import { quoteAlways } from './sql-literals.js';
import type { SqlSession } from './sql-session.js';

/** Passed to the callback of {@link withoutForeignKeys}. */
export interface UnenforcedScope {
  /**
   * Runs `work`, and rejects if it introduces foreign key violations. Existing violations are ignored. The statements
   * between two calls must not introduce any.
   */
  guarded(work: () => Promise<void>): Promise<void>;
}

/**
 * Runs `work` with foreign keys off on `session`, and always restores the setting. The session must have no open
 * transaction, because SQLite ignores the setting inside one.
 *
 * @throws Error if the session ignores the setting, or the error of `work`
 */
export async function withoutForeignKeys<T>(
  session: SqlSession,
  work: (scope: UnenforcedScope) => Promise<T>,
): Promise<T> {
  const before = await readSetting(session);
  await session.execute('PRAGMA foreign_keys = OFF');
  try {
    if (await readSetting(session)) {
      throw new Error(
        'Cannot disable foreign keys on this connection. End its open transaction first',
      );
    }
    // A check visits every table, so the one after a migration also serves as the one before the next.
    let isClean = false;
    return await work({
      async guarded(update) {
        isClean = await guarded(session, update, isClean);
      },
    });
  } finally {
    if (before) await session.execute('PRAGMA foreign_keys = ON');
  }
}

async function readSetting(session: SqlSession): Promise<boolean> {
  const [row] = await session.query('PRAGMA foreign_keys');
  return row !== undefined && Number(row['foreign_keys']) === 1;
}

/**
 * @param isClean whether the database is known to have no violations
 * @returns the same afterward
 */
async function guarded(
  session: SqlSession,
  work: () => Promise<void>,
  isClean = false,
): Promise<boolean> {
  const before = new Set(isClean ? [] : await violations(session));
  await work();
  const after = await violations(session);
  const orphans = after.filter((violation) => !before.has(violation));
  if (orphans.length > 0) {
    throw new Error(`it leaves rows that break a foreign key: ${orphans.slice(0, 5).join(', ')}`);
  }
  return after.length === 0;
}

/**
 * Like {@link UnenforcedScope.guarded}, for `work` that drops no table and adds no foreign key to existing values. A
 * check reads every row that has a foreign key while other members wait to write, so it runs only if rows have changed.
 * If it finds violations, `work` is rolled back and repeated, to tell the new ones from the existing ones.
 */
export async function guardedIfRowsChange(
  session: SqlSession,
  work: () => Promise<void>,
): Promise<void> {
  const parents = await session.query(
    `SELECT name FROM sqlite_master WHERE type = 'table' AND name COLLATE NOCASE IN
       (SELECT k."table" FROM sqlite_master t, pragma_foreign_key_list(t.name) k WHERE t.type = 'table')`,
  );
  // A table that is dropped and recreated loses its rows without counting them as changes.
  const hasRows = parents.map(({ name }) => `EXISTS (SELECT 1 FROM ${quoteAlways(String(name))})`);
  const fingerprint = `SELECT ${['total_changes()', ...hasRows].join(' || ')} AS value`;
  const [before] = await session.query(fingerprint);
  await session.execute('SAVEPOINT unchecked');
  await work();
  // Compiling the check rejects a foreign key whose parent columns are not unique.
  await session.query('EXPLAIN QUERY PLAN PRAGMA foreign_key_check');
  const [after] = await session.query(fingerprint);
  if (before?.['value'] !== after?.['value'] && (await violations(session)).length > 0) {
    await session.execute('ROLLBACK TO unchecked');
    await guarded(session, work);
  }
  await session.execute('RELEASE unchecked');
}

async function violations(session: SqlSession): Promise<string[]> {
  const rows = await session.query('PRAGMA foreign_key_check');
  return rows.map(
    (row) => `${String(row['table'])} row ${String(row['rowid'])} -> ${String(row['parent'])}`,
  );
}
