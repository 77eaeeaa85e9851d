/**
 * Records each patch in the transaction that applies it, so that its outcome is known after a crash during the commit.
 */
import type { SqlSession } from '../../sql/sql-session.js';

/** Go members do not use this table. It is created with its first row, so it may be missing. */
const CREATE = `CREATE TABLE IF NOT EXISTS core_patches (id TEXT PRIMARY KEY NOT NULL, applied INTEGER NOT NULL)`;
const PATCH_ID = /\n-- patch ([0-9a-f-]{36})\n$/;

/** Appends `id` to the statements as a comment, which {@link patchIdOf} reads. */
export function withPatchId(text: string, id: string): string {
  return `${text}\n-- patch ${id}\n`;
}

/** The id that was appended last, or `undefined` for a file that an earlier release left. */
export function patchIdOf(text: string): string | undefined {
  return PATCH_ID.exec(text)?.[1];
}

/**
 * Records the patch. Call it in the transaction that applies the patch. @throws a constraint error if
 * {@link wasApplied} has already claimed the id
 */
export async function recordApplied(session: SqlSession, id: string): Promise<void> {
  await session.execute(CREATE);
  await session.execute('INSERT INTO core_patches (id, applied) VALUES (?, 1)', [id]);
}

/** Whether the transaction that recorded the patch has committed. If not, this claims the id, so that it never can. */
export function wasApplied(session: SqlSession, id: string): Promise<boolean> {
  return session.transaction(async () => {
    await session.execute(CREATE);
    await session.execute('INSERT OR IGNORE INTO core_patches (id, applied) VALUES (?, 0)', [id]);
    const [row] = await session.query('SELECT applied FROM core_patches WHERE id = ?', [id]);
    return Number(row?.['applied']) === 1;
  });
}
