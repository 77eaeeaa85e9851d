/** Makes the reconcilers run for all rows when the members have finished a change of release. See DESIGN.md. */
import { DqliteDataSource, isDqliteError } from '@microcluster/dqlite';
import { ClusterState, OnPreInit, type SchemaUpdate } from '@microcluster/nest';
import { performance } from '@microcluster/nest/timers';
import { Injectable } from '@nestjs/common';
import { BackgroundLoops, POLL_INTERVAL_MS } from '../common/background-loops.js';
import { ServiceDatabase } from '../common/service-database.js';
import { ServiceRuntime } from '../common/service-runtime.js';
import { RESTART_LISTINGS } from './reconciler-jobs.js';

export const RELEASES_TABLE = 'cluster_reconciler_releases';

export const createReleases: SchemaUpdate = async (sql) => {
  await sql.execute(
    `CREATE TABLE ${RELEASES_TABLE} (member TEXT PRIMARY KEY NOT NULL, release TEXT, is_new INTEGER NOT NULL)`,
  );
};

/** `release` is `null` if the member's framework stores none. `isNew` lasts until the next listing. */
type Row = [member: string, release: string | null, isNew: 0 | 1];

/** What a witness stores in place of its release. */
const WITNESS = 'witness';

/** A member that is offline for this long no longer delays the listing. A restart for an upgrade takes less. */
export const OFFLINE_GRACE_MS = 60_000;
const PROBE_TIMEOUT_MS = 2_000;

const ROWS = `SELECT json_group_array(json_array(member, release, is_new)) AS json FROM ${RELEASES_TABLE}`;
/** The other members get rows in the same statement, so that no reader takes this member for the last one. */
const REGISTER = `INSERT INTO ${RELEASES_TABLE}
  SELECT value, iif(value = ?1, ?2, NULL), value = ?1 AND ?3 FROM json_each(?4) WHERE true
  ON CONFLICT DO UPDATE SET release = excluded.release, is_new = excluded.is_new WHERE member = ?1`;
const CLEAR_IF_UNCHANGED = `UPDATE ${RELEASES_TABLE} SET is_new = 0 WHERE (${ROWS}) = ?`;
const DELETE_REMOVED = `DELETE FROM ${RELEASES_TABLE} WHERE member NOT IN (SELECT value FROM json_each(?))`;

@Injectable()
export class MemberReleases {
  /** Whether this process has bootstrapped or joined, so that the member has no earlier release. */
  private isFirstStart = false;
  /** Since when all members with another release have been offline, on the monotonic clock. */
  private offlineSince: number | undefined;

  constructor(
    private readonly cluster: ClusterState,
    private readonly database: ServiceDatabase,
    private readonly dataSource: DqliteDataSource,
    runtime: ServiceRuntime,
    loops: BackgroundLoops,
  ) {
    const loop = loops.create(() => this.update().then(() => POLL_INTERVAL_MS));
    runtime.register(({ stopping }) => loop.run(stopping));
  }

  @OnPreInit()
  noteFirstStart(): void {
    this.isFirstStart = true;
  }

  /** Stores this member's release, and starts the listings if they are due. Any member may call this at any time. */
  async update(): Promise<void> {
    const { name, version, schemaVersions, trustedMembers, isWitness } = this.cluster;
    const own = isWitness ? WITNESS : `${version} (${schemaVersions.external})`;
    const members = trustedMembers.map((member) => member.name);
    const json = await this.read();
    const rows: Row[] = JSON.parse(json);
    const others = rows
      .filter(([, release]) => release !== own && release !== WITNESS)
      .map(([member]) => member);
    if (!rows.some(([member, release]) => member === name && release === own)) {
      // A member that joins as a witness, or with the cluster's release, changes nothing.
      const isNew = !this.isFirstStart || (!isWitness && others.length > 0);
      const listed = JSON.stringify(this.isFirstStart ? [name] : [name, ...members]);
      await this.database.execute(REGISTER, [name, own, Number(isNew), listed]);
      return this.update();
    }
    if (isWitness) return;
    const remaining = others.filter((member) => members.includes(member));
    const isDue = rows.some(([, , isNew]) => isNew) || remaining.length < others.length;
    if (!isDue) this.offlineSince = undefined;
    else if (remaining.length === 0 || (await this.stayOffline(remaining)))
      await this.restartListings(json, rows.length, members);
  }

  /** The members that were witnesses at their last start. */
  async witnesses(): Promise<string[]> {
    const rows: Row[] = JSON.parse(await this.read());
    return rows.filter(([, release]) => release === WITNESS).map(([member]) => member);
  }

  private async read(): Promise<string> {
    const [{ json = '[]' } = {}] = await this.database.query<{ json: string }>(ROWS);
    return json;
  }

  /** Only the leader probes, so that the work of the other members does not grow with the cluster. */
  private async stayOffline(members: readonly string[]): Promise<boolean> {
    const probe = (member: string): Promise<void> =>
      this.cluster.askMember(member, (client) => client.ready({ timeoutMs: PROBE_TIMEOUT_MS }));
    const areOffline =
      (await this.cluster.isLeader()) &&
      (await Promise.allSettled(members.map(probe))).every(({ status }) => status === 'rejected');
    this.offlineSince = areOffline ? (this.offlineSince ?? performance.now()) : undefined;
    return performance.now() - (this.offlineSince ?? Infinity) >= OFFLINE_GRACE_MS;
  }

  private async restartListings(
    expected: string,
    count: number,
    members: readonly string[],
  ): Promise<void> {
    try {
      await this.dataSource.batch([
        { sql: CLEAR_IF_UNCHANGED, parameters: [expected], expectAffected: count },
        { sql: DELETE_REMOVED, parameters: [JSON.stringify(members)] },
        { sql: RESTART_LISTINGS },
      ]);
    } catch (error) {
      // Another member was faster, or has stored its release.
      if (!isDqliteError(error, 'UNEXPECTED_ROW_COUNT')) throw error;
    }
  }
}
