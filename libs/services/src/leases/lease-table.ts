/** The table `cluster_leases`. A row is a lease that a member may still hold, and its token identifies it forever. */
import { DATABASE_EPOCH_SQL, type SchemaUpdate } from '@microcluster/nest';
import { Injectable } from '@nestjs/common';
import type { EntityManager } from 'typeorm';
import { NOW, ServiceDatabase } from '../common/service-database.js';

export const createLeases: SchemaUpdate = async (sql) => {
  await sql.execute(`CREATE TABLE cluster_leases (
  token       INTEGER PRIMARY KEY AUTOINCREMENT,
  key         TEXT    NOT NULL UNIQUE,
  owner       TEXT    NOT NULL,
  member      TEXT    NOT NULL,
  process     TEXT,
  ttl_ms      INTEGER NOT NULL,
  renewals    INTEGER NOT NULL DEFAULT 0,
  acquired_at INTEGER NOT NULL
)`);
};

/** Each epoch leaves room for at least 3.6 billion tokens, and the highest token stays below 2^53. */
export const FIRST_TOKEN_OF_EPOCH = `(${DATABASE_EPOCH_SQL} * 1000000)`;
const NEXT_TOKEN = `max(${FIRST_TOKEN_OF_EPOCH},
  coalesce((SELECT seq FROM sqlite_sequence WHERE name = 'cluster_leases'), 0) + 1)`;

export interface LeaseRequest {
  readonly key: string;
  /** Identifies one acquisition. */
  readonly owner: string;
  readonly member: string;
  /** The process that the lease ends with, or `null` if only its owner decides that. */
  readonly process: string | null;
  readonly ttlMs: number;
}

export interface LeaseRow {
  readonly token: number;
  readonly key: string;
  readonly member: string;
  readonly ttlMs: number;
  readonly renewals: number;
  /** By the leader's clock, for display only. */
  readonly acquiredAt: number;
}

@Injectable()
export class LeaseTable {
  constructor(private readonly database: ServiceDatabase) {}

  all(): Promise<LeaseRow[]> {
    return this.query(
      `SELECT token, key, member, ttl_ms AS ttlMs, renewals, acquired_at AS acquiredAt FROM cluster_leases ORDER BY key`,
    );
  }

  /** @returns the new token, or `undefined` if the key is taken. Nothing is committed in that case. */
  async insert({ key, owner, member, process, ttlMs }: LeaseRequest): Promise<number | undefined> {
    const { affected, rowId } = await this.execute(
      `INSERT INTO cluster_leases (token, key, owner, member, process, ttl_ms, acquired_at)
         SELECT ${NEXT_TOKEN}, ?, ?, ?, ?, ?, ${NOW} WHERE NOT EXISTS (SELECT 1 FROM cluster_leases WHERE key = ?)`,
      [key, owner, member, process, ttlMs, key],
    );
    return affected === 1 ? rowId : undefined;
  }

  async tokenOf({ key, owner }: Pick<LeaseRequest, 'key' | 'owner'>): Promise<number | undefined> {
    const [row] = await this.query<{ token: number }>(
      'SELECT token FROM cluster_leases WHERE key = ? AND owner = ?',
      [key, owner],
    );
    return row?.token;
  }

  /** @returns how many of the leases still exist */
  async renew(tokens: readonly number[], manager?: EntityManager): Promise<number> {
    const { affected } = await this.maintain(
      'UPDATE cluster_leases SET renewals = renewals + 1 WHERE token IN (SELECT value FROM json_each(?))',
      [JSON.stringify(tokens)],
      manager,
    );
    return affected;
  }

  async renewOwned({
    key,
    owner,
    ttlMs,
  }: Pick<LeaseRequest, 'key' | 'owner' | 'ttlMs'>): Promise<boolean> {
    const { affected } = await this.maintain(
      'UPDATE cluster_leases SET renewals = renewals + 1, ttl_ms = ? WHERE key = ? AND owner = ?',
      [ttlMs, key, owner],
    );
    return affected === 1;
  }

  removeOwned({ key, owner }: Pick<LeaseRequest, 'key' | 'owner'>): Promise<boolean> {
    return this.removeWhere('key = ? AND owner = ?', key, owner);
  }

  remove(token: number): Promise<boolean> {
    return this.removeWhere('token = ?', token);
  }

  /** Removes a lease unless it was renewed since `row` was read. */
  removeUnrenewed({ token, renewals }: LeaseRow): Promise<boolean> {
    return this.removeWhere('token = ? AND renewals = ?', token, renewals);
  }

  /** Removes the leases of a member's earlier processes. The lock on its state directory proves that they have ended. */
  async removeEarlier(member: string, process: string): Promise<boolean> {
    const condition = 'member = ? AND process <> ?';
    // Check with a read first. All members may start at once, and most have no lease and need no write lock.
    const found = await this.query(`SELECT 1 FROM cluster_leases WHERE ${condition} LIMIT 1`, [
      member,
      process,
    ]);
    return found.length > 0 && this.removeWhere(condition, member, process);
  }

  private async removeWhere(
    condition: string,
    ...parameters: (string | number)[]
  ): Promise<boolean> {
    const { affected } = await this.maintain(
      `DELETE FROM cluster_leases WHERE ${condition}`,
      parameters,
    );
    return affected > 0;
  }

  /** An existing lease has priority. Acquiring one has not, because each request of an overload may do that. */
  private maintain(
    ...write: Parameters<ServiceDatabase['execute']>
  ): ReturnType<ServiceDatabase['execute']> {
    return this.database.withPriority(() => this.execute(...write));
  }

  private query<Row>(...read: Parameters<ServiceDatabase['query']>): Promise<Row[]> {
    return this.database.linearizable(() => this.database.query<Row>(...read));
  }

  private execute(
    ...write: Parameters<ServiceDatabase['execute']>
  ): ReturnType<ServiceDatabase['execute']> {
    return this.database.linearizable(() => this.database.execute(...write));
  }
}
