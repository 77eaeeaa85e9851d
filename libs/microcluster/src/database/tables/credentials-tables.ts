/** The tables `core_api_tokens` and `core_revoked_sessions`. Times are Unix milliseconds. */
import { z } from 'zod';
import type { SqlExecutor } from '../../settings/schema-update.js';
import { hasTable } from '../sql/has-table.js';
import { rowsById } from '../sql/rows-by-id.js';

/** Up to the year 9999, so that every value can be formatted. */
export const storedTime = z.coerce.number().min(0).max(253_402_300_799_000);
/** Scope names contain no spaces. */
export const storedScopes = z.string().transform((text) => text.split(' '));

export const apiTokenRecordSchema = z.object({
  id: z.string(),
  name: z.string(),
  /** The SHA-256 of the whole token, in lowercase hex. */
  hash: z.string(),
  scopes: z.array(z.string()),
  created_at: storedTime,
  created_by: z.string(),
  expires_at: storedTime.nullable(),
  last_used_at: storedTime.nullable(),
  /** The ID of the user who has issued the token, directly or through another credential. */
  owner: z.string().nullish(),
});
export type ApiTokenRecord = z.output<typeof apiTokenRecordSchema>;

export const revocationSchema = z.object({
  /** The session's ID. */
  id: z.string(),
  /** When the session would have expired. */
  expires_at: storedTime,
});
export type Revocation = z.output<typeof revocationSchema>;

const apiTokenRowSchema = apiTokenRecordSchema.extend({ scopes: storedScopes });

/**
 * Go members do not use these tables, and they are not part of any schema version. Each is created with its first row,
 * so it may be missing at any time.
 */
export class CredentialsTables {
  constructor(private readonly executor: SqlExecutor) {}

  /** Returns the API tokens, ordered by name. */
  async apiTokens(): Promise<ApiTokenRecord[]> {
    if (!(await hasTable(this.executor, 'core_api_tokens'))) return [];
    const rows = await this.executor.query('SELECT * FROM core_api_tokens ORDER BY name');
    return parseRows(apiTokenRowSchema, rows);
  }

  async apiTokensById(ids: readonly string[]): Promise<ApiTokenRecord[]> {
    return parseRows(apiTokenRowSchema, await rowsById(this.executor, 'core_api_tokens', ids));
  }

  async addApiToken(token: Omit<ApiTokenRecord, 'last_used_at'>): Promise<void> {
    await this.executor.execute(
      `CREATE TABLE IF NOT EXISTS core_api_tokens (
  id           TEXT    PRIMARY KEY NOT NULL,
  name         TEXT    NOT NULL,
  hash         TEXT    NOT NULL,
  scopes       TEXT    NOT NULL,
  created_at   INTEGER NOT NULL,
  created_by   TEXT    NOT NULL,
  expires_at   INTEGER,
  last_used_at INTEGER,
  UNIQUE (name)
)`,
    );
    const { id, name, hash, scopes, created_at, created_by, expires_at } = token;
    await this.executor.execute(
      `INSERT INTO core_api_tokens (id, name, hash, scopes, created_at, created_by, expires_at)
       VALUES (?, ?, ?, ?, ?, ?, ?)`,
      [id, name, hash, scopes.join(' '), created_at, created_by, expires_at],
    );
    if (typeof token.owner === 'string') await this.setOwner(id, token.owner);
  }

  async setApiTokenScopes(id: string, scopes: readonly string[]): Promise<void> {
    const sql = 'UPDATE core_api_tokens SET scopes = ? WHERE id = ?';
    await this.executor.execute(sql, [scopes.join(' '), id]);
  }

  /** @returns whether the token existed */
  async removeApiToken(name: string): Promise<boolean> {
    if (!(await hasTable(this.executor, 'core_api_tokens'))) return false;
    const sql = 'DELETE FROM core_api_tokens WHERE name = ?';
    return (await this.executor.execute(sql, [name])).affected > 0;
  }

  /** Records a use at `now`, unless the recorded one is less than `intervalMs` earlier or later. */
  async recordUse(id: string, now: number, intervalMs: number): Promise<void> {
    await this.executor.execute(
      'UPDATE core_api_tokens SET last_used_at = ? WHERE id = ? AND COALESCE(abs(last_used_at - ?) >= ?, 1)',
      [now, id, now, intervalMs],
    );
  }

  async revocations(): Promise<Revocation[]> {
    if (!(await hasTable(this.executor, 'core_revoked_sessions'))) return [];
    const rows = await this.executor.query('SELECT id, expires_at FROM core_revoked_sessions');
    return parseRows(revocationSchema, rows);
  }

  async revocationsById(ids: readonly string[]): Promise<Revocation[]> {
    return parseRows(revocationSchema, await rowsById(this.executor, 'core_revoked_sessions', ids));
  }

  /** Adds `revocations`, and deletes those with the IDs `obsolete`. Idempotent. */
  async updateRevocations(
    revocations: readonly Revocation[],
    obsolete: readonly string[],
  ): Promise<void> {
    await this.executor.execute(
      `CREATE TABLE IF NOT EXISTS core_revoked_sessions (
  id         TEXT    PRIMARY KEY NOT NULL,
  expires_at INTEGER NOT NULL
)`,
    );
    await this.executor.execute(
      'DELETE FROM core_revoked_sessions WHERE id IN (SELECT value FROM json_each(?))',
      [JSON.stringify(obsolete)],
    );
    for (const { id, expires_at } of revocations) {
      await this.executor.execute(
        'INSERT OR REPLACE INTO core_revoked_sessions (id, expires_at) VALUES (?, ?)',
        [id, expires_at],
      );
    }
  }

  /** Adds the column with its first value, because a member with an earlier release can create the table. */
  private async setOwner(id: string, owner: string): Promise<void> {
    const { executor } = this;
    const sql = `SELECT 1 FROM pragma_table_info('core_api_tokens') WHERE name = 'owner'`;
    if ((await executor.query(sql)).length === 0)
      await executor.execute('ALTER TABLE core_api_tokens ADD COLUMN owner TEXT');
    await executor.execute('UPDATE core_api_tokens SET owner = ? WHERE id = ?', [owner, id]);
  }
}

/** Skips a row that an operator has damaged with SQL, so that it cannot disable all other credentials. */
export function parseRows<T>(schema: z.ZodType<T>, rows: readonly unknown[]): T[] {
  return rows.flatMap((row) => schema.safeParse(row).data ?? []);
}
