/** The identities that jobs are bound to. Unlike a name or a row ID, no other machine ever gets one. See DESIGN.md. */
import { randomBytes } from 'node:crypto';
import { ClusterState, type SchemaUpdate } from '@microcluster/nest';
import { Injectable } from '@nestjs/common';
import type { EntityManager } from 'typeorm';
import { ServiceDatabase } from '../common/service-database.js';
import { ServiceError } from '../common/service-error.js';
import { identityIn, isBound } from './stored-names.js';

export const IDENTITIES = 'cluster_job_members';

export const createIdentities: SchemaUpdate = async (sql) => {
  await sql.execute(`CREATE TABLE ${IDENTITIES} (
  member_id INTEGER PRIMARY KEY,
  identity  TEXT    NOT NULL UNIQUE
)`);
};

const CURRENT = `${IDENTITIES} JOIN core_cluster_members AS member ON member.id = member_id`;

/** The identity of the member with this row ID, or NULL if no job has been bound to it yet. */
export function identityOf(memberId: string): string {
  return `(SELECT identity FROM ${IDENTITIES} WHERE member_id = ${memberId})`;
}

/** Whether a stored name is bound to a machine that is not a member. That never becomes false again. */
export function isOrphaned(stored: string): string {
  return `(${isBound(stored)} AND ${identityIn(stored)} NOT IN (SELECT identity FROM ${CURRENT}))`;
}

/** The identities of removed members. */
export const OBSOLETE_IDENTITIES = `${IDENTITIES} WHERE member_id NOT IN (SELECT id FROM core_cluster_members)`;

const NAMED = 'name IN (SELECT value FROM json_each(?1))';
const CREATE = `INSERT OR IGNORE INTO ${IDENTITIES} SELECT id, name || '/' || ?2 FROM core_cluster_members WHERE ${NAMED}`;
const READ = `SELECT name, identity FROM ${CURRENT} WHERE ${NAMED}`;

@Injectable()
export class MemberIdentities {
  constructor(
    private readonly database: ServiceDatabase,
    private readonly cluster: ClusterState,
  ) {}

  /** The ID of this member's row, or `null` if it was removed. */
  async ownMemberId(): Promise<number | null> {
    const [row] = await this.database.query<{ id: number }>(
      'SELECT id FROM core_cluster_members WHERE name = ?',
      [this.cluster.name],
    );
    return row?.id ?? null;
  }

  /**
   * Returns the identities by name, and creates the missing ones. The members may be offline.
   *
   * @throws ServiceError `INVALID_ARGUMENT` for an unknown member or a witness
   */
  async resolve(members: readonly string[], manager?: EntityManager): Promise<Map<string, string>> {
    const names = JSON.stringify(members);
    const rows = await this.database.idempotent(
      () =>
        this.database.executeAndRead<{ name: string; identity: string }>(
          [CREATE, [names, randomBytes(8).toString('hex')]],
          [READ, [names]],
          manager,
        ),
      { manager },
    );
    const identities = new Map(rows.map(({ name, identity }) => [name, identity]));
    const unknown = members.find((name) => !identities.has(name));
    if (unknown !== undefined) {
      throw new ServiceError(
        'INVALID_ARGUMENT',
        `The cluster has no member "${unknown}". Set the option member to a name that microctl cluster list shows`,
      );
    }
    const witness = (await this.cluster.witnesses()).find(({ name }) => identities.has(name));
    if (witness !== undefined) {
      throw new ServiceError(
        'INVALID_ARGUMENT',
        `The member "${witness.name}" is a witness, and runs no jobs. Set the option member to another member`,
      );
    }
    return identities;
  }
}
