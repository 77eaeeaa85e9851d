/** The table `core_any_name_tokens`: the join tokens that let the joining member choose its name. */
import { z } from 'zod';
import type { SqlExecutor } from '../../settings/schema-update.js';
import { hasTable } from '../sql/has-table.js';

const rowSchema = z.object({ secret: z.string() });

/**
 * Go members do not use this table. It is created with its first row, so it may be missing. A Go leader always compares
 * the name, so ignoring this table makes a token more restrictive, never less.
 */
export class AnyNameTokensTable {
  constructor(private readonly executor: SqlExecutor) {}

  async add(secret: string): Promise<void> {
    await this.executor.execute(
      'CREATE TABLE IF NOT EXISTS core_any_name_tokens (secret TEXT PRIMARY KEY NOT NULL)',
    );
    await this.executor.execute('INSERT INTO core_any_name_tokens (secret) VALUES (?)', [secret]);
  }

  /** The secrets of all such tokens. */
  async secrets(): Promise<ReadonlySet<string>> {
    if (!(await hasTable(this.executor, 'core_any_name_tokens'))) return new Set();
    const rows = await this.executor.query('SELECT secret FROM core_any_name_tokens');
    return new Set(rows.map((row) => rowSchema.parse(row).secret));
  }

  /** Deletes the rows of tokens that no longer exist, regardless of which member deleted them. */
  async keepOnly(secrets: readonly string[]): Promise<void> {
    if (!(await hasTable(this.executor, 'core_any_name_tokens'))) return;
    await this.executor.execute(
      'DELETE FROM core_any_name_tokens WHERE secret NOT IN (SELECT value FROM json_each(?))',
      [JSON.stringify(secrets)],
    );
  }
}
