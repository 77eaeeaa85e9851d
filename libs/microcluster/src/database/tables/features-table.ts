/**
 * The tables `core_feature_schemas` and `core_feature_releases` (protocol.md, "Features"). Go members do not use them.
 * Each is created with its first row.
 */
import { z } from 'zod';
import type { FeatureVersions } from '../../settings/features.js';
import { identitySchema } from '../../settings/migration-identity.js';
import type { SqlExecutor } from '../../settings/schema-update.js';
import { hasTable } from '../sql/has-table.js';

/** A feature's state in a database. It includes the policy, so that a member without the feature follows it too. */
export const storedFeatureSchema = z.object({
  name: z.string(),
  /** The number of applied migrations. */
  version: z.int().min(0),
  /** The tables and views that its migrations have created. */
  tables: z.array(z.string()),
  restore: z.enum(['replace', 'keep']),
  excludeFromBackup: z.array(z.string()),
});
/** The history is absent if a release up to 0.5 has stored the feature, and from a backup's header, which is small. */
const withHistory = storedFeatureSchema.extend({ history: z.array(identitySchema).optional() });
export type StoredFeature = z.output<typeof withHistory>;

const schemaRow = z.object({ name: z.string(), version: z.coerce.number(), policy: z.string() });
const releaseRow = z.object({
  member: z.string(),
  feature: z.string(),
  version: z.coerce.number(),
});
/** The version of a feature that a member's release has. */
export type FeatureRelease = Readonly<z.output<typeof releaseRow>>;

export class FeaturesTable {
  constructor(private readonly executor: SqlExecutor) {}

  /** The features whose migrations the database has, by name. */
  async schemas(): Promise<StoredFeature[]> {
    if (!(await hasTable(this.executor, 'core_feature_schemas'))) return [];
    const rows = await this.executor.query('SELECT * FROM core_feature_schemas ORDER BY name');
    return rows.map((row) => {
      const { name, version, policy } = schemaRow.parse(row);
      return withHistory.parse({ ...JSON.parse(policy), name, version });
    });
  }

  /** Inserts or updates a feature. Writes nothing if it is unchanged. */
  async storeSchema({ name, version, ...policy }: StoredFeature): Promise<void> {
    await this.executor.execute(
      `CREATE TABLE IF NOT EXISTS core_feature_schemas (
  name    TEXT    PRIMARY KEY NOT NULL,
  version INTEGER NOT NULL,
  policy  TEXT    NOT NULL
)`,
    );
    await this.executor.execute(
      `INSERT INTO core_feature_schemas (name, version, policy) VALUES (?, ?, ?)
         ON CONFLICT (name) DO UPDATE SET version = excluded.version, policy = excluded.policy`,
      [name, version, JSON.stringify(policy)],
    );
  }

  async removeSchema(name: string): Promise<void> {
    await this.executor.execute('DELETE FROM core_feature_schemas WHERE name = ?', [name]);
  }

  /** The features that the current members had at their last start. */
  async releases(): Promise<FeatureRelease[]> {
    if (!(await hasTable(this.executor, 'core_feature_releases'))) return [];
    const rows = await this.executor.query(
      `SELECT name AS member, feature, version FROM core_feature_releases JOIN core_cluster_members ON id = member_id
         ORDER BY name, feature`,
    );
    return rows.map((row) => releaseRow.parse(row));
  }

  /**
   * Replaces the features of one member. Writes nothing if they are unchanged.
   *
   * @param memberId the id of its row, which a later member of the same name does not inherit
   */
  async announce(memberId: number, versions: FeatureVersions): Promise<void> {
    await this.executor.execute(
      `CREATE TABLE IF NOT EXISTS core_feature_releases (
  member_id INTEGER NOT NULL,
  feature   TEXT    NOT NULL,
  version   INTEGER NOT NULL,
  PRIMARY KEY (member_id, feature)
)`,
    );
    const pairs = JSON.stringify(Object.fromEntries(versions));
    await this.executor.execute(
      `DELETE FROM core_feature_releases
         WHERE member_id = ? AND (feature, version) NOT IN (SELECT key, value FROM json_each(?))`,
      [memberId, pairs],
    );
    await this.executor.execute(
      'INSERT OR IGNORE INTO core_feature_releases SELECT ?, key, value FROM json_each(?)',
      [memberId, pairs],
    );
  }
}
