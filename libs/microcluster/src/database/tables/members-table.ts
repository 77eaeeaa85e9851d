/** The table `core_cluster_members`, which lists the members of the cluster (protocol.md, "Tables"). */
import { z } from 'zod';
import { canonicalAddress } from '../../protocol/address.js';
import { decodeExtensionsCell, encodeExtensionsCell } from '../../protocol/extensions-cell.js';
import { zeroTime } from '../../protocol/time.js';
import type { SqlExecutor, SqlInput } from '../../settings/schema-update.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import { memberExists, memberNotFound, localRowMissing } from '../sql/database-errors.js';
import { decodeTime, encodeTime } from '../sql/sql-time.js';
import type { SchemaVersions } from './schema-versions.js';

/** The role of a member that was admitted, but that no heartbeat round has seen in dqlite yet. */
export const PENDING = 'PENDING';

/** The data that is stored when a member is admitted. */
export interface NewMember {
  readonly name: string;
  /** `ip:port`. */
  readonly address: string;
  /** The member certificate as PEM. */
  readonly certificate: string;
  readonly schemaInternal: number;
  readonly schemaExternal: number;
  readonly extensions: readonly string[];
}

/** A row of the table. */
export interface MemberRow extends Omit<NewMember, 'extensions'> {
  /** The row id. Ids are never reused, so it distinguishes a member from a later one with the same name. */
  readonly id: number;
  /** The time of the last successful heartbeat, or the zero time before the first. */
  readonly heartbeat: Date;
  /** `PENDING`, `voter`, `stand-by`, `spare`, or an empty string. */
  readonly role: string;
  /** `undefined` if the member has stored no list. */
  readonly extensions: readonly string[] | undefined;
}

/** Converts a row to a trust store entry. */
export function trustedOf({ name, address, certificate }: MemberRow): TrustedMember {
  return { name, address, certificate };
}

/** The result of a heartbeat round for one member. */
export interface RoundRecord {
  readonly id: number;
  /** `undefined` if the member did not respond. The row then keeps its current heartbeat. */
  readonly heartbeat: Date | undefined;
  readonly role: string;
}

const COLUMNS =
  'id, name, address, certificate, schema_internal, schema_external, heartbeat, role, api_extensions';

const rowSchema = z
  .object({
    id: z.coerce.number(),
    name: z.string(),
    address: z.string(),
    certificate: z.string(),
    schema_internal: z.coerce.number(),
    schema_external: z.coerce.number(),
    heartbeat: z.unknown(),
    role: z.string(),
    api_extensions: z.unknown(),
  })
  .transform((row): MemberRow => ({
    id: row.id,
    name: row.name,
    address: row.address,
    certificate: row.certificate,
    schemaInternal: row.schema_internal,
    schemaExternal: row.schema_external,
    heartbeat: decodeTime(row.heartbeat) ?? zeroTime(),
    role: row.role,
    extensions: decodeExtensionsCell(row.api_extensions),
  }));

/** Queries and updates the table in the transaction of `executor`. */
export class MembersTable {
  constructor(private readonly executor: SqlExecutor) {}

  /** All members, ordered by name. */
  async list(): Promise<MemberRow[]> {
    return this.select('ORDER BY name');
  }

  /** The member called `name`, if there is one. */
  async byName(name: string): Promise<MemberRow | undefined> {
    return (await this.select('WHERE name = ?', [name]))[0];
  }

  /** The member at `address`, in any spelling of an IPv6 address. */
  async byAddress(address: string): Promise<MemberRow | undefined> {
    const wanted = canonicalAddress(address);
    return (await this.list()).find((member) => canonicalAddress(member.address) === wanted);
  }

  /** Finds a member by its member certificate, `certificate` (PEM, compared as stored). */
  async byCertificate(certificate: string): Promise<MemberRow | undefined> {
    return (await this.select('WHERE certificate = ?', [certificate]))[0];
  }

  /**
   * Adds a member with the role `PENDING` and no heartbeat. It replaces a `PENDING` row with the same name and
   * certificate, so that a joining member can retry after a lost response.
   *
   * @throws MicroclusterError 409 if another member has the name, the address or the certificate
   */
  async insertPending(member: NewMember): Promise<void> {
    const earlier = await this.byCertificate(member.certificate);
    // If an operator gives all machines the same certificate, do not replace the member that has just joined.
    if (earlier !== undefined && (earlier.role !== PENDING || earlier.name !== member.name)) {
      throw memberExists('certificate');
    }
    if (earlier !== undefined)
      await this.executor.execute('DELETE FROM core_cluster_members WHERE id = ?', [earlier.id]);
    if ((await this.byName(member.name)) !== undefined) throw memberExists('name');
    if ((await this.byAddress(member.address)) !== undefined) throw memberExists('address');
    await this.executor.execute(
      `INSERT INTO core_cluster_members
         (name, address, certificate, schema_internal, schema_external, heartbeat, role, api_extensions)
       VALUES (?, ?, ?, ?, ?, ?, ?, ?)`,
      [
        member.name,
        member.address,
        member.certificate,
        member.schemaInternal,
        member.schemaExternal,
        encodeTime(zeroTime()),
        PENDING,
        encodeExtensionsCell(member.extensions),
      ],
    );
  }

  /**
   * Stores the heartbeats and roles of a round in one statement. It does not recreate rows that were deleted meanwhile.
   */
  async recordRound(records: readonly RoundRecord[]): Promise<void> {
    if (records.length === 0) return;
    const list = JSON.stringify(
      records.map(({ id, heartbeat, role }) => ({
        id,
        heartbeat: heartbeat === undefined ? null : encodeTime(heartbeat),
        role,
      })),
    );
    await this.executor.execute(
      `UPDATE core_cluster_members SET (heartbeat, role) =
           (SELECT COALESCE(json_extract(value, '$.heartbeat'), core_cluster_members.heartbeat),
                   json_extract(value, '$.role') FROM json_each(?)
              WHERE json_extract(value, '$.id') = core_cluster_members.id)
         WHERE id IN (SELECT json_extract(value, '$.id') FROM json_each(?))`,
      [list, list],
    );
  }

  /**
   * Stores the schema versions and extensions of the member called `name`.
   *
   * @throws MicroclusterError if there is no such row, for example because the member was removed while it was offline
   */
  async updateRelease(
    name: string,
    versions: SchemaVersions,
    extensions: readonly string[],
  ): Promise<void> {
    const { affected } = await this.executor.execute(
      `UPDATE core_cluster_members SET schema_internal = ?, schema_external = ?, api_extensions = ? WHERE name = ?`,
      [versions.internal, versions.external, encodeExtensionsCell(extensions), name],
    );
    if (affected !== 1) throw localRowMissing(name);
  }

  /** Replaces the PEM certificate of the row with this id. @throws MicroclusterError 404 if there is no such row */
  async replaceCertificate(id: number, certificate: string): Promise<void> {
    const { affected } = await this.executor.execute(
      'UPDATE core_cluster_members SET certificate = ? WHERE id = ?',
      [certificate, id],
    );
    if (affected !== 1) throw memberNotFound();
  }

  /** Stores a member's new address. @throws MicroclusterError 404 if there is no such row */
  async updateAddress(name: string, address: string): Promise<void> {
    const { affected } = await this.executor.execute(
      'UPDATE core_cluster_members SET address = ? WHERE name = ?',
      [address, name],
    );
    if (affected !== 1) throw memberNotFound();
  }

  /** Removes the member called `name`, and returns whether it existed. */
  async remove(name: string): Promise<boolean> {
    const { affected } = await this.executor.execute(
      'DELETE FROM core_cluster_members WHERE name = ?',
      [name],
    );
    return affected > 0;
  }

  private async select(clause: string, params: readonly SqlInput[] = []): Promise<MemberRow[]> {
    const rows = await this.executor.query(
      `SELECT ${COLUMNS} FROM core_cluster_members ${clause}`,
      params,
    );
    return rows.map((row) => rowSchema.parse(row));
  }
}
