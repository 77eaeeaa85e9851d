/**
 * The table `core_schema_compatibility`, which lists the applied migrations that the previous release works with
 * (protocol.md, "Online upgrades"). It is created with its first row.
 */
import { z } from 'zod';
import type { SqlExecutor } from '../../settings/schema-update.js';
import { hasTable } from '../sql/has-table.js';

/** The owner of the application's migrations. Any other owner is the name of a feature. */
export const APPLICATION = '';

const TABLE = 'core_schema_compatibility';
const rowSchema = z.object({ owner: z.string(), version: z.coerce.number(), name: z.string() });

/** An applied `expand` migration. */
export type Expansion = z.output<typeof rowSchema>;

/**
 * The fewest migrations of `owner` that a release needs in order to use the database. A migration without a record is
 * incompatible, so the result also holds after a member that does not know the table has migrated.
 */
export function oldestCompatible(
  expansions: readonly Expansion[],
  owner: string,
  applied: number,
): number {
  const versions = new Set(expansions.filter((it) => it.owner === owner).map((it) => it.version));
  let oldest = applied;
  while (versions.has(oldest)) oldest -= 1;
  return oldest;
}

export class CompatibilityTable {
  constructor(private readonly executor: SqlExecutor) {}

  async list(): Promise<Expansion[]> {
    if (!(await hasTable(this.executor, TABLE))) return [];
    const rows = await this.executor.query(`SELECT * FROM ${TABLE} ORDER BY owner, version`);
    return rows.map((row) => rowSchema.parse(row));
  }

  async add({ owner, version, name }: Expansion): Promise<void> {
    await this.executor.execute(
      `CREATE TABLE IF NOT EXISTS ${TABLE} (
  owner   TEXT    NOT NULL,
  version INTEGER NOT NULL,
  name    TEXT    NOT NULL,
  PRIMARY KEY (owner, version)
)`,
    );
    await this.executor.execute(`INSERT OR REPLACE INTO ${TABLE} VALUES (?, ?, ?)`, [
      owner,
      version,
      name,
    ]);
  }

  /** Replaces the rows of `owner` with its rows in `expansions`. */
  async replace(owner: string, expansions: readonly Expansion[]): Promise<void> {
    if (await hasTable(this.executor, TABLE))
      await this.executor.execute(`DELETE FROM ${TABLE} WHERE owner = ?`, [owner]);
    for (const expansion of expansions) if (expansion.owner === owner) await this.add(expansion);
  }
}
