/** The table `core_token_owners`: the built-in users who have issued join tokens. */
import { hash } from 'node:crypto';
import type { SqlExecutor } from '../../settings/schema-update.js';
import { hasTable } from '../sql/has-table.js';

/**
 * Go members do not use this table. It is created with its first row, so it may be missing. It names a token by the
 * hash of its secret, because an earlier release does not know that it must keep the table out of backups.
 */
export class TokenOwnersTable {
  constructor(private readonly executor: SqlExecutor) {}

  async add(secret: string, owner: string): Promise<void> {
    await this.executor.execute(
      'CREATE TABLE IF NOT EXISTS core_token_owners (hash TEXT PRIMARY KEY NOT NULL, owner TEXT NOT NULL)',
    );
    const sql = 'INSERT INTO core_token_owners (hash, owner) VALUES (?, ?)';
    await this.executor.execute(sql, [hash('sha256', secret), owner]);
  }

  /** Those of the tokens that the user with the ID `owner` has issued. */
  async issuedBy<Token extends { readonly secret: string }>(
    owner: string,
    tokens: readonly Token[],
  ): Promise<Token[]> {
    if (!(await hasTable(this.executor, 'core_token_owners'))) return [];
    const sql = 'SELECT hash FROM core_token_owners WHERE owner = ?';
    const hashes = new Set((await this.executor.query(sql, [owner])).map(({ hash }) => hash));
    return tokens.filter(({ secret }) => hashes.has(hash('sha256', secret)));
  }

  /** Deletes the rows of tokens that no longer exist, regardless of which member deleted them. */
  async keepOnly(secrets: readonly string[]): Promise<void> {
    if (!(await hasTable(this.executor, 'core_token_owners'))) return;
    await this.executor.execute(
      'DELETE FROM core_token_owners WHERE hash NOT IN (SELECT value FROM json_each(?))',
      [JSON.stringify(secrets.map((secret) => hash('sha256', secret)))],
    );
  }
}
