/** Plans the leader's heartbeat round from the member table, the roles and the clock (protocol.md, "Heartbeats"). */
import { PENDING, trustedOf, type MemberRow } from '../../database/tables/members-table.js';
import type { SchemaVersions } from '../../database/tables/schema-versions.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { canonicalAddress } from '../../protocol/address.js';
import type { ClusterMember, HeartbeatInfo } from '../../protocol/schemas.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import { clusterMemberOf } from '../records/member-list.js';

/** The inputs of the decision. */
export interface RoundInput {
  /** This member. */
  readonly self: { readonly name: string; readonly address: string };
  /** The leader's address according to the trigger. */
  readonly leaderAddress: string;
  /** The rows of the member table. */
  readonly rows: readonly MemberRow[];
  /** The roles in the Raft configuration, by address. */
  readonly roles: ReadonlyMap<string, string>;
  readonly now: Date;
  /** The heartbeat interval, in milliseconds. */
  readonly intervalMs: number;
}

/** A member that takes part in a round, with its current role. */
export interface RoundMember {
  readonly row: MemberRow;
  readonly role: string;
}

export type RoundDecision =
  /** The trigger is invalid. Nothing may be changed. */
  | { readonly kind: 'reject'; readonly reason: 'not-leader' | 'self-missing' }
  /** Nothing to do now. */
  | { readonly kind: 'skip'; readonly reason: 'no-members' | 'too-early' }
  | {
      readonly kind: 'round';
      /** The trust store's new content: every row. */
      readonly trust: readonly TrustedMember[];
      /** The members whose role is stored, including this one. */
      readonly members: readonly RoundMember[];
      /** The members that get a heartbeat. */
      readonly recipients: readonly RoundMember[];
      /** `PENDING` members that are not in the Raft configuration yet. */
      readonly absent: readonly MemberRow[];
      readonly maxInternal: number;
      readonly maxExternal: number;
      /** Present when another member runs a newer schema than the leader itself. */
      readonly newer?: SchemaVersions;
    };

/** Decides a round. Pure. */
export function decideRound(input: RoundInput): RoundDecision {
  const { self, rows, now, intervalMs } = input;
  const own = canonicalAddress(self.address);
  if (own === '' || canonicalAddress(input.leaderAddress) !== own)
    return { kind: 'reject', reason: 'not-leader' };
  if (rows.length === 0 || input.roles.size === 0) return { kind: 'skip', reason: 'no-members' };
  const ownRow = rows.find((row) => row.name === self.name);
  if (ownRow === undefined) return { kind: 'reject', reason: 'self-missing' };
  if (isRecent(ownRow.heartbeat, now, intervalMs)) return { kind: 'skip', reason: 'too-early' };

  const roles = new Map(
    [...input.roles].map(([address, role]) => [canonicalAddress(address), role]),
  );
  const roleOf = (row: MemberRow): string | undefined => roles.get(canonicalAddress(row.address));
  const absent = rows.filter((row) => row.role === PENDING && roleOf(row) === undefined);
  const members = rows
    .filter((row) => !absent.includes(row))
    .map((row): RoundMember => ({ row, role: roleOf(row) ?? '' }));
  const newest = newestSchema(rows);
  const newer = newerSchema(ownRow, rows);
  return {
    kind: 'round',
    trust: rows.map(trustedOf),
    members,
    recipients: members.filter(
      ({ row }) => row.name !== self.name && !isRecent(row.heartbeat, now, intervalMs),
    ),
    absent,
    maxInternal: newest.internal,
    maxExternal: newest.external,
    ...(newer !== undefined && { newer }),
  };
}

/** Returns the newest schema versions among the members if they are ahead of `own`. Pure. */
export function newerSchema(
  own: Pick<MemberRow, 'schemaInternal' | 'schemaExternal'>,
  rows: readonly MemberRow[],
): SchemaVersions | undefined {
  const newest = newestSchema(rows);
  const isNewest = own.schemaInternal === newest.internal && own.schemaExternal === newest.external;
  return isNewest ? undefined : newest;
}

function newestSchema(rows: readonly MemberRow[]): SchemaVersions {
  return {
    internal: Math.max(...rows.map((row) => row.schemaInternal)),
    external: Math.max(...rows.map((row) => row.schemaExternal)),
  };
}

/** The body sent to every recipient of a round. */
export function heartbeatInfoOf(
  round: Extract<RoundDecision, { kind: 'round' }>,
  self: string,
  now: Date,
): HeartbeatInfo {
  const members = round.members.map(({ row, role }): [string, ClusterMember] => [
    row.address,
    clusterMemberOf({ ...row, role, heartbeat: row.name === self ? now : row.heartbeat }, ''),
  ]);
  return {
    begin_round: false,
    max_schema_internal: round.maxInternal,
    max_schema_external: round.maxExternal,
    cluster_members: Object.fromEntries(members),
    leader_address: '',
    dqlite_roles: {},
  };
}

/**
 * Whether a heartbeat is too recent to send another. The tolerance is a tenth of the interval, because the next round's
 * timer may fire that early. A time in the future comes from another leader's wrong clock, and counts as old.
 */
function isRecent(heartbeat: Date, now: Date, intervalMs: number): boolean {
  const age = now.getTime() - heartbeat.getTime();
  return age >= 0 && age < intervalMs * 0.9;
}

/** The error for a trigger that reached the wrong member or listener. */
export function roundError(reason: 'not-leader' | 'self-missing' | 'not-local'): MicroclusterError {
  switch (reason) {
    case 'not-leader':
      return new MicroclusterError('FAILED', {
        reason: 'Attempt to initiate heartbeat from non-leader',
      });
    case 'self-missing':
      return new MicroclusterError('FAILED', {
        reason: 'Failed to begin a heartbeat round: this member is not in the member table',
      });
    case 'not-local':
      return new MicroclusterError('FORBIDDEN', {
        reason: "A heartbeat round can be started only through the leader's control socket",
      });
  }
}
