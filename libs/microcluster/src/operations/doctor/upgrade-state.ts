/** Derives the state of a rolling upgrade from the facts, so that all checks give the same advice about it. */
import { sameAddress } from '../../protocol/address.js';
import type { ClusterMember } from '../../protocol/schemas.js';
import { isZeroTime } from '../../protocol/time.js';
import type { Facts, MemberFacts } from './facts.js';
import type { MemberReport } from './report.js';
import { isReachedByOthers, isResponding, reportersOf } from './fact-queries.js';

/** The parts of a release that members compare. */
export interface Release {
  readonly internal: number;
  readonly external: number;
  /** The number of API extensions. */
  readonly extensions: number;
}

/**
 * A member's state during an upgrade. `starting` includes the migration dry run, and `failed` means that a migration
 * cannot be applied. A member that responds without a report, such as a Go member, is `unknown`.
 */
type Activity = 'serving' | 'starting' | 'waiting' | 'failed' | 'down' | 'unknown';

export interface UpgradeMember {
  readonly name: string;
  readonly address: string;
  readonly release: Release;
  readonly activity: Activity;
}

/** A rolling upgrade that has begun and is not complete. */
export interface Upgrade {
  readonly target: Release;
  /** The members that have the target release. */
  readonly upgraded: readonly UpgradeMember[];
  /** The members that have an older release. */
  readonly behind: readonly UpgradeMember[];
}

/** The version that the rollout of an update file is installing or rolling back. */
export function rolloutOf(facts: Facts): string | undefined {
  return reportersOf(facts).flatMap(({ report }) => report.upgrade?.rollout ?? [])[0];
}

export function upgradeMembers(facts: Facts): UpgradeMember[] {
  return facts.members.flatMap((member) => upgradeMember(facts, member) ?? []);
}

/** The upgrade in progress, unless a member already serves with its release. `release-state.ts` covers that case. */
export function upgradeOf(facts: Facts): Upgrade | undefined {
  const members = upgradeMembers(facts);
  const [target] = members.map(({ release }) => release).toSorted((a, b) => compare(b, a));
  if (target === undefined) return undefined;
  // Only the waiting members know which members have an older version of a feature.
  const awaited = reportersOf(facts).flatMap(({ report }) => awaitedBy(report));
  const behind = members.filter(
    ({ name, release, activity }) =>
      compare(release, target) < 0 ||
      (awaited.includes(name) && ['serving', 'down'].includes(activity)),
  );
  // A member without that feature keeps serving, and takes no part in the upgrade.
  const upgraded = members.filter(
    (member) => !behind.includes(member) && (awaited.length === 0 || member.activity !== 'serving'),
  );
  if (upgraded.some(({ activity }) => activity === 'serving')) return undefined;
  const isInProgress = upgraded.some(({ activity }) =>
    behind.length > 0 ? activity !== 'down' : activity === 'waiting' || activity === 'failed',
  );
  return isInProgress ? { target, upgraded, behind } : undefined;
}

/** A member whose migrations have failed waits for no member, so this returns the members that lack them. */
function awaitedBy(report: MemberReport): string[] {
  if (activityIn(report.database_status) !== 'failed') return report.waiting_for ?? [];
  return (report.upgrade?.schemas ?? []).flatMap(({ members, pending }) =>
    members
      .filter(({ version }) => pending.some((it) => it.version > version))
      .map(({ name }) => name),
  );
}

/** Whether the upgrade is the reason that the member at `address` does not serve. */
export function isBlockedByUpgrade(facts: Facts, address: string): boolean {
  return (upgradeOf(facts)?.upgraded ?? []).some(
    ({ activity, address: memberAddress }) =>
      sameAddress(memberAddress, address) && ['starting', 'waiting', 'failed'].includes(activity),
  );
}

/** Prefers the member's report to its row, because a member updates the row only after its migration dry run. */
function upgradeMember(facts: Facts, member: MemberFacts): UpgradeMember | undefined {
  const { name, address, response } = member;
  const row = facts.table?.find((candidate) => sameAddress(candidate.address, address));
  // Until the first heartbeat, only the database can tell the member that has bootstrapped from a joining one.
  const recorded = response.kind === 'report' ? response.report.upgrade?.schemas[0]?.members : [];
  const isSettled = recorded?.some((it) => it.name === name) === true;
  if (row !== undefined && isHalfJoined(row) && !isSettled) return undefined;
  if (response.kind === 'report') {
    const { database_open: isOpen, database_status: status } = response.report;
    const activity = isOpen ? 'serving' : activityIn(status);
    return { name, address, release: releaseOf(response.report), activity };
  }
  if (facts.failedUpdates !== undefined && sameAddress(address, facts.self?.address ?? '')) {
    const release = {
      ...facts.failedUpdates,
      extensions: extensionsAt(facts, facts.failedUpdates),
    };
    return { name, address, release, activity: 'failed' };
  }
  if (row === undefined) return undefined;
  const isDown = !isResponding(member) && !isReachedByOthers(member) && response.kind !== 'skipped';
  return { name, address, release: releaseOf(row), activity: isDown ? 'down' : 'unknown' };
}

/** The status texts are part of the protocol ("Database states"), and all releases send them. */
export function activityIn(status: string): Activity {
  if (status.includes('cannot be applied')) return 'failed';
  if (status.includes('waiting for an upgrade')) return 'waiting';
  return status.includes('starting') ? 'starting' : 'down';
}

type Versioned = Pick<
  ClusterMember,
  'schema_internal_version' | 'schema_external_version' | 'extensions'
>;

function releaseOf(member: Versioned): Release {
  return {
    internal: member.schema_internal_version,
    external: member.schema_external_version,
    extensions: member.extensions.length,
  };
}

/**
 * The failure record has only schema versions, so take the extension count from another member with the same versions.
 */
function extensionsAt(facts: Facts, versions: Omit<Release, 'extensions'>): number {
  const reports = reportersOf(facts).map(({ report }) => report);
  const same = [...reports, ...(facts.table ?? [])]
    .map(releaseOf)
    .find(
      ({ internal, external }) => internal === versions.internal && external === versions.external,
    );
  return same?.extensions ?? 0;
}

function compare(a: Release, b: Release): number {
  return a.internal - b.internal || a.external - b.external || a.extensions - b.extensions;
}

/** An upgrade does not wait for a member whose join is incomplete. */
function isHalfJoined({ role, last_heartbeat: heartbeat }: ClusterMember): boolean {
  return role === 'PENDING' && isZeroTime(heartbeat);
}
