/** The tables `core_formation` and `core_formation_members`: the cluster's identity, and every name that has joined it. */
import { z } from 'zod';
import type { SqlExecutor } from '../../settings/schema-update.js';
import { hasTable } from '../sql/has-table.js';

const clusterSchema = z
  .object({ id: z.string(), formed: z.coerce.number() })
  .transform(({ id, formed }) => ({ id, isFormed: formed === 1 }));
/** The cluster's random identity, and whether it has had its expected voters. */
export type ClusterIdentity = z.output<typeof clusterSchema>;

const memberSchema = z
  .object({ name: z.string(), secret_ids: z.string() })
  .transform(({ name, secret_ids: ids }) => ({
    name,
    secretIds: ids === '' ? [] : ids.split(','),
  }));
/** A current or former member, and the identifiers of the secrets that it last had. */
export type KnownMember = z.output<typeof memberSchema>;

/**
 * Go members do not use these tables, and they are not part of any schema version. The first member with formation
 * settings creates them, so they may be missing at any time.
 */
export class FormationTables {
  constructor(private readonly executor: SqlExecutor) {}

  async cluster(): Promise<ClusterIdentity | undefined> {
    if (!(await hasTable(this.executor, 'core_formation_members'))) return undefined;
    const rows = await this.executor.query('SELECT id, formed FROM core_formation');
    return rows.map((row) => clusterSchema.parse(row))[0];
  }

  /** Creates the tables, and gives the cluster the identity `id` unless it has one. */
  async create(id: string): Promise<void> {
    await this.executor.execute(
      'CREATE TABLE IF NOT EXISTS core_formation (id TEXT PRIMARY KEY NOT NULL, formed INTEGER NOT NULL)',
    );
    await this.executor.execute(
      `CREATE TABLE IF NOT EXISTS core_formation_members (
  name       TEXT PRIMARY KEY NOT NULL COLLATE NOCASE,
  secret_ids TEXT NOT NULL DEFAULT ''
)`,
    );
    await this.executor.execute(
      'INSERT INTO core_formation (id, formed) SELECT ?, 0 WHERE NOT EXISTS (SELECT 1 FROM core_formation)',
      [id],
    );
  }

  async markFormed(): Promise<void> {
    await this.executor.execute('UPDATE core_formation SET formed = 1');
  }

  async members(): Promise<KnownMember[]> {
    if (!(await hasTable(this.executor, 'core_formation_members'))) return [];
    const rows = await this.executor.query(
      'SELECT name, secret_ids FROM core_formation_members ORDER BY name',
    );
    return rows.map((row) => memberSchema.parse(row));
  }

  /** Records that `name` has joined. The record outlasts a removal. Does nothing in a cluster without formation. */
  async addMember(name: string): Promise<void> {
    if (!(await hasTable(this.executor, 'core_formation_members'))) return;
    await this.executor.execute('INSERT OR IGNORE INTO core_formation_members (name) VALUES (?)', [
      name,
    ]);
  }

  async setSecretIds(name: string, secretIds: readonly string[]): Promise<void> {
    await this.executor.execute('UPDATE core_formation_members SET secret_ids = ? WHERE name = ?', [
      secretIds.join(','),
      name,
    ]);
  }

  /** Lets a machine with this name join with the secret again. */
  async forgetMember(name: string): Promise<void> {
    await this.executor.execute('DELETE FROM core_formation_members WHERE name = ?', [name]);
  }
}
