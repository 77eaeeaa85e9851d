/** Lists the members with their status (protocol.md, "Data types"). */
import { performance } from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { isWitnessAt } from '../../database/engine/shared-layout.js';
import type { MemberRow } from '../../database/tables/members-table.js';
import { statusOf } from '../../errors/error-mapping.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { extensionsEqual } from '../../protocol/extensions.js';
import type { ClusterMember } from '../../protocol/schemas.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { DatabaseStatus } from '../member/lifecycle.js';
import { withLimit } from '../../async/concurrency-limiter.js';
import type { MemberRuntime } from '../member/member-runtime.js';
import type { Peers } from '../peers/peers.js';
import type { UpgradeCoordinator } from '../upgrade/upgrade-coordinator.js';
import type { CoreTables } from './core-tables.js';
import type { SeenMembers } from './last-seen-members.js';

/** The members, and the age of the list. */
export interface ListedMembers {
  readonly members: ClusterMember[];
  /** If the database has no leader, the milliseconds since the rows were read. Otherwise `undefined`. */
  readonly ageMs: number | undefined;
}

export interface MemberListDeps {
  readonly args: ParsedDaemonArgs;
  readonly lifecycle: { databaseStatus(): DatabaseStatus };
  readonly identity: MemberIdentity;
  readonly coreTables: CoreTables;
  readonly upgrades: UpgradeCoordinator;
  readonly peers: Peers;
  readonly runtime: Pick<MemberRuntime, 'opened'>;
}

/** Reads the member table and probes each member. */
export class MemberList {
  constructor(private readonly deps: MemberListDeps) {}

  /**
   * Returns all members, ordered by name. The table read and the probes run concurrently, so the call takes little more
   * than the probe timeout, plus 0.5 s for every eight members that do not respond. Without a leader, it returns the rows
   * that it read last.
   *
   * @throws MicroclusterError 503 with the status message while the database is closed; the database's error if it has
   * no leader and no rows are cached
   */
  async read(): Promise<ListedMembers> {
    const status = this.deps.lifecycle.databaseStatus();
    const isOpen = status.open || status.isOpenToHooks === true;
    if (!isOpen && !status.transactions) {
      throw new MicroclusterError(
        'UNAVAILABLE',
        { reason: status.text },
        { reason: status.reason },
      );
    }
    const probes = new Map<string, ReturnType<MemberList['probe']>>();
    const ask = withLimit(({ name, address }: MemberRow) => this.probe(name, address));
    const probe = (row: MemberRow) => {
      const running = probes.get(row.address) ?? ask(row);
      probes.set(row.address, running);
      return running;
    };
    const statusOfRow = (row: MemberRow) => {
      if (isOpen) return probe(row);
      if (status.hasFailedUpdate !== true) return this.upgradeStatus(row, status);
      // Do not report the other members as needing an upgrade to a release that has failed.
      return row.name === this.deps.identity.name ? 'UPGRADE FAILED' : probe(row);
    };
    if (isOpen) this.deps.coreTables.lastSeenMembers()?.rows.forEach(probe);
    const [{ rows, ageMs }, layout] = await Promise.all([
      this.rows(),
      this.deps.runtime.opened.layout(timeLimit(this.deps.args.timeouts.probe)),
    ]);
    const members = await Promise.all(
      rows.map(async (row) => ({
        ...clusterMemberOf(row, await statusOfRow(row)),
        ...(isWitnessAt(layout, row.address) && { witness: true }),
      })),
    );
    return { members, ageMs };
  }

  /** Returns the table's rows, or the cached rows if no leader responds in time. */
  private async rows(): Promise<Pick<ListedMembers, 'ageMs'> & Pick<SeenMembers, 'rows'>> {
    const callOptions = {
      deadlineMs: this.deps.args.timeouts.probe,
      consistency: 'leader',
    } as const;
    try {
      const rows = await this.deps.coreTables.read(({ members }) => members.list(), callOptions);
      return { rows, ageMs: undefined };
    } catch (error) {
      const seen = statusOf(error) === 503 ? this.deps.coreTables.lastSeenMembers() : undefined;
      if (seen === undefined) throw error;
      return { rows: seen.rows, ageMs: performance.now() - seen.at };
    }
  }

  private async probe(name: string, address: string): Promise<'ONLINE' | 'UNREACHABLE'> {
    if (name === this.deps.identity.name) {
      return 'ONLINE';
    }
    const timeoutMs = this.deps.args.timeouts.probe;
    try {
      await this.deps.peers.with(address, (client) => client.ready({ timeoutMs }));
      return 'ONLINE';
    } catch {
      return 'UNREACHABLE';
    }
  }

  private upgradeStatus(
    row: MemberRow,
    { blockedBy = [] }: DatabaseStatus,
  ): 'UPGRADING' | 'NEEDS UPGRADE' {
    const { internal, external } = this.deps.upgrades.versions;
    const behind =
      // The row does not show the versions of features.
      blockedBy.includes(row.name) ||
      row.schemaInternal < internal ||
      row.schemaExternal < external ||
      !extensionsEqual(this.deps.upgrades.extensions, row.extensions ?? []);
    return behind ? 'NEEDS UPGRADE' : 'UPGRADING';
  }
}

/** A row of the member table in its wire format. */
export function clusterMemberOf(row: MemberRow, status: ClusterMember['status']): ClusterMember {
  return {
    name: row.name,
    address: row.address,
    certificate: row.certificate,
    role: row.role,
    schema_internal_version: row.schemaInternal,
    schema_external_version: row.schemaExternal,
    last_heartbeat: row.heartbeat,
    status,
    extensions: [...(row.extensions ?? [])],
    secret: '',
  };
}
