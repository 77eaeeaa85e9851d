/** Derives events from two consecutive observations of the cluster. Pure: no I/O and no clock. */
import { PENDING, type MemberRow } from '../../database/tables/members-table.js';
import { canonicalAddress } from '../../protocol/address.js';
import { isZeroTime } from '../../protocol/time.js';
import type { EventDraft } from './event-log.js';

/** A member is offline after it misses this many heartbeat rounds. */
const MISSED_ROUNDS = 2;

/** The result of one poll. */
export interface Observation {
  readonly time: Date;
  /** This member's name. It reports some of its own changes directly, without reading them from the table. */
  readonly self: string;
  /** The heartbeat interval. */
  readonly intervalMs: number;
  /** The leader's address; `undefined` if there is no leader. */
  readonly leader: string | undefined;
  /** Roles by address, according to the leader; `undefined` if unknown. */
  readonly roles: ReadonlyMap<string, string> | undefined;
  /** The member table; `undefined` if it could not be read. */
  readonly rows: readonly ObservedRow[] | undefined;
}

/** The columns of the member table that events depend on. */
export interface ObservedRow extends Pick<
  MemberRow,
  'id' | 'name' | 'address' | 'role' | 'heartbeat' | 'schemaInternal' | 'schemaExternal'
> {
  /** SHA-256 of the member certificate. */
  readonly fingerprint: string;
}

/** A member's state after the last observation. */
export interface KnownMember extends ObservedRow {
  readonly online: boolean;
  /** The number of heartbeat rounds since it last responded. */
  readonly missed: number;
}

/** The leader, with the name that was used in its event. */
export interface KnownLeader {
  readonly address: string;
  /** Falls back to the address if the table had no such member. The member may have left the table since. */
  readonly name: string;
}

/** The state carried from one observation to the next. */
export interface ClusterView {
  readonly leader: KnownLeader | undefined;
  readonly members: ReadonlyMap<string, KnownMember>;
}

/** The new state, and the events that led to it. */
export interface Outcome {
  readonly view: ClusterView | undefined;
  readonly events: readonly EventDraft[];
}

/**
 * Compares an observation with the previous state. The first observation that includes the member table sets the
 * baseline and produces no events.
 *
 * Missed heartbeats are counted in rounds, using the leader's own row. Clock skew between leaders, or a period without
 * a leader, therefore never marks a member as offline.
 */
export function decideEvents(before: ClusterView | undefined, observation: Observation): Outcome {
  if (before === undefined) return { view: initialView(observation), events: [] };
  const events: EventDraft[] = [];
  const members =
    observation.rows === undefined ? before.members : diffMembers(before, observation, events);
  const leader = leaderOf(observation, before.leader, members, before.members);
  if (leader?.address !== before.leader?.address) {
    const from = before.leader?.name ?? null;
    const to = leader?.name ?? null;
    const member = to ?? from ?? '';
    events.push({ type: 'leader-changed', time: observation.time, member, from, to });
  }
  return { view: { leader, members }, events };
}

function initialView(observation: Observation): ClusterView | undefined {
  const rows = joinedRows(observation);
  if (rows === undefined) return undefined;
  const latest = Math.max(...rows.map((row) => row.heartbeat.getTime()));
  const round = leaderRow(observation, rows)?.heartbeat.getTime() ?? latest;
  const members = rows.map((row): [string, KnownMember] => {
    // There are no earlier rounds to count, so this is the only place that compares timestamps.
    const online = round - row.heartbeat.getTime() < MISSED_ROUNDS * observation.intervalMs;
    return [row.name, { ...row, online, missed: online ? 0 : MISSED_ROUNDS }];
  });
  const byName = new Map(members);
  return { leader: leaderOf(observation, undefined, byName), members: byName };
}

/** Compares the member tables, and appends the differences to `events`. */
function diffMembers(
  before: ClusterView,
  observation: Observation,
  events: EventDraft[],
): ReadonlyMap<string, KnownMember> {
  const { time } = observation;
  const rows = joinedRows(observation) ?? [];
  const ids = new Set(rows.map((row) => row.id));
  for (const { id, name, address, role } of before.members.values()) {
    if (!ids.has(id)) events.push({ type: 'member-left', time, member: name, address, role });
  }
  const isNewRound = roundHasPassed(before, observation, rows);
  const members = rows.map((row): [string, KnownMember] => {
    const known = before.members.get(row.name);
    if (known?.id === row.id)
      return [row.name, diffMember(known, row, isNewRound, observation, events)];
    const { name, address, role } = row;
    events.push({ type: 'member-joined', time, member: name, address, role });
    return [name, { ...row, online: true, missed: 0 }];
  });
  return new Map(members);
}

function diffMember(
  known: KnownMember,
  row: ObservedRow,
  isNewRound: boolean,
  { time, self }: Observation,
  events: EventDraft[],
): KnownMember {
  const member = row.name;
  if (row.address !== known.address) {
    events.push({ type: 'address-changed', time, member, from: known.address, to: row.address });
  }
  // An unknown role is not a role change.
  const role = row.role === '' ? known.role : row.role;
  if (role !== known.role && known.role !== '') {
    events.push({ type: 'role-changed', time, member, from: known.role, to: role });
  }
  if (row.fingerprint !== known.fingerprint) {
    const [from, to] = [known.fingerprint, row.fingerprint];
    events.push({ type: 'certificate-updated', time, member, certificate: 'server', from, to });
  }
  // This member's own upgrade is reported when its database opens.
  if (member !== self && isUpgraded(known, row)) {
    const [from, to] = [versionsOf(known), versionsOf(row)];
    events.push({ type: 'schema-upgraded', time, member, from, to });
  }
  const missed = missedRounds(known, row, isNewRound);
  const online = missed === 0 || (known.online && missed < MISSED_ROUNDS);
  if (online !== known.online) {
    const type = online ? 'member-online' : 'member-offline';
    events.push({ type, time, member, last_heartbeat: row.heartbeat });
  }
  return { ...row, role, online, missed };
}

function missedRounds(known: KnownMember, row: ObservedRow, isNewRound: boolean): number {
  if (row.heartbeat.getTime() !== known.heartbeat.getTime()) return 0;
  return isNewRound ? known.missed + 1 : known.missed;
}

/** In each round the leader updates its own row, in the same transaction as the rows of the members that responded. */
function roundHasPassed(
  before: ClusterView,
  observation: Observation,
  rows: readonly ObservedRow[],
): boolean {
  const now = leaderRow(observation, rows);
  const then = now === undefined ? undefined : before.members.get(now.name);
  if (now === undefined || then === undefined) return false;
  return now.heartbeat.getTime() !== then.heartbeat.getTime();
}

/**
 * The rows of members that have finished joining, with their current roles. A joining member has a row, but no role or
 * heartbeat yet, and its join may still be rolled back. This member is always included: it polls only after it has
 * joined, but may do so before the first round after a bootstrap.
 */
function joinedRows({ self, rows, roles }: Observation): ObservedRow[] | undefined {
  const roleAt = new Map(
    [...(roles ?? [])].map(([address, role]) => [canonicalAddress(address), role]),
  );
  return rows
    ?.filter((row) => row.role !== PENDING || !isZeroTime(row.heartbeat) || row.name === self)
    .map((row) => {
      const stored = row.role === PENDING ? '' : row.role;
      return { ...row, role: roleAt.get(canonicalAddress(row.address)) ?? stored };
    });
}

function leaderRow({ leader }: Observation, rows: readonly ObservedRow[]): ObservedRow | undefined {
  if (leader === undefined) return undefined;
  const wanted = canonicalAddress(leader);
  return rows.find((row) => canonicalAddress(row.address) === wanted);
}

function leaderOf(
  observation: Observation,
  before: KnownLeader | undefined,
  ...tables: readonly ReadonlyMap<string, KnownMember>[]
): KnownLeader | undefined {
  if (observation.leader === undefined) return undefined;
  const address = canonicalAddress(observation.leader);
  if (before?.address === address) return before;
  const row = leaderRow(
    observation,
    tables.flatMap((table) => [...table.values()]),
  );
  return { address, name: row?.name ?? address };
}

function versionsOf({ schemaInternal, schemaExternal }: ObservedRow) {
  return { internal: schemaInternal, external: schemaExternal };
}

function isUpgraded(from: ObservedRow, to: ObservedRow): boolean {
  return to.schemaInternal > from.schemaInternal || to.schemaExternal > from.schemaExternal;
}
