/** Decides whether a member serves, waits or is rejected, and which migrations it applies. Pure. */
import { isDeepStrictEqual } from 'node:util';
import { checkFeatures } from '../../database/migrations/apply/check-features.js';
import {
  checkRelease,
  isHalfJoined,
  type Release,
  type UpgradePhase,
  type VersionCheck,
} from '../../database/migrations/apply/check-versions.js';
import {
  hasOlder,
  schemaOf,
  type MemberState,
  type OwnerVersions,
  type SchemaState,
} from '../../database/migrations/apply/schema-state.js';
import { APPLICATION } from '../../database/tables/compatibility-table.js';
import { extensionsEqual } from '../../protocol/extensions.js';
import type { MigrationKind } from '../../settings/migration-marks.js';

export interface MarkedRelease extends Release {
  /** The kinds of its migrations, by owner. */
  readonly kinds: ReadonlyMap<string, readonly MigrationKind[]>;
}

export interface UpgradePlan {
  /** The verdict before the migrations, and after them. */
  readonly checks: Readonly<Record<UpgradePhase, VersionCheck>>;
  /** The versions to migrate to before the member serves. */
  readonly targets: OwnerVersions;
  /** Why the member cannot serve beside members of the previous release. A clause without a final period. */
  readonly waitingReason: string | undefined;
}

/** The number of migrations that a release needs in order to serve. */
export function requiredVersion(kinds: readonly MigrationKind[]): number {
  return kinds.findLastIndex((kind) => kind !== 'contract') + 1;
}

/** For example `migration 3 of the feature "audit"`. */
export function describeVersion(owner: string, version: number): string {
  return `migration ${version}${owner === APPLICATION ? '' : ` of the feature "${owner}"`}`;
}

/**
 * Each owner's migrations are either applied online, or need all members to have the same version first.
 *
 * @param name the member that runs `local`. Its row must still have the release of its last comparison.
 */
export function planUpgrade(name: string, local: MarkedRelease, state: SchemaState): UpgradePlan {
  const self = state.members.find((member) => member.name === name);
  const others = state.members.filter((member) => member !== self);
  const settled = others.filter((member) => !isHalfJoined(member));
  const targets = new Map<string, number>();
  const obstacles = new Map<string, string>();
  for (const [owner, kinds] of local.kinds) {
    const obstacle = obstacleTo(owner, local, state, settled);
    if (obstacle !== undefined) obstacles.set(owner, obstacle);
    targets.set(owner, obstacle === undefined ? requiredVersion(kinds) : kinds.length);
  }

  const isOnline = !obstacles.has(APPLICATION);
  const isJoining = self === undefined || isHalfJoined(self);
  const compared = isOnline ? membersToCompare(local, state, settled, isJoining) : settled;
  const versions = checkRelease('schema', local, compared);
  const extensions = checkRelease('extensions', local, compared);
  const features = checkFeatures(
    new Map([...targets].filter(([owner]) => owner !== APPLICATION && obstacles.has(owner))),
    [...state.applied].map(([owner, version]) => ({ name: owner, version })),
    others.flatMap((member) =>
      [...member.versions].map(([feature, version]) => ({ member: member.name, feature, version })),
    ),
  );
  // A member that has to wait for an extension leaves the schema unchanged meanwhile.
  const before = isOnline ? [versions, extensions, features] : [versions, features];
  // A new feature blocks no member, whatever its migrations are.
  const [, reason] =
    [...obstacles].find(([owner]) => owner === APPLICATION || hasOlder(others, owner, targets)) ??
    [];
  return {
    checks: { schema: combine(before), extensions: combine([extensions, features]) },
    targets,
    waitingReason: reason ?? extensionObstacle(local, extensions, settled),
  };
}

/** Whether the member `name` has already stored `local` as its release, and can serve without a migration. */
export function isOrdinaryRestart(name: string, local: MarkedRelease, state: SchemaState): boolean {
  const stored = state.members.find((member) => member.name === name);
  if (stored?.compatibility === undefined || stored.extensions === undefined) return false;
  const { internal } = local.versions;
  const versions = new Map([...local.kinds].map(([owner, kinds]) => [owner, kinds.length]));
  const { checks, targets } = planUpgrade(name, local, state);
  return (
    stored.schemaInternal === internal &&
    state.internal === internal &&
    !awaitsFeature(stored, state) &&
    isDeepStrictEqual(stored.versions, versions) &&
    isDeepStrictEqual(stored.extensions, local.extensions) &&
    stored.compatibility.requiredSchema === local.compatibility?.requiredSchema &&
    isDeepStrictEqual(
      new Set(stored.compatibility.optionalExtensions),
      new Set(local.compatibility.optionalExtensions),
    ) &&
    Object.values(checks).every(({ kind }) => kind === 'proceed') &&
    [...targets].every(([owner, version]) => version <= schemaOf(state, owner).applied)
  );
}

/** Whether a member with `release` can join and serve on the current schema, although other releases may be running. */
export function canJoinOnline(name: string, release: Release, state: SchemaState): boolean {
  if (release.compatibility === undefined) return false;
  const { applied, oldestCompatible } = schemaOf(state, APPLICATION);
  const { internal, external } = release.versions;
  const others = state.members.filter((member) => member.name !== name && !isHalfJoined(member));
  const compared = membersToCompare(release, state, others, true);
  return (
    internal === state.internal &&
    external >= oldestCompatible &&
    release.compatibility.requiredSchema <= applied &&
    (external <= applied || legacyObstacle(others) === undefined) &&
    checkRelease('schema', release, compared).kind === 'proceed' &&
    checkRelease('extensions', release, compared).kind === 'proceed'
  );
}

/** The versions of the owners of which `local` has more migrations than the database. */
export function pendingVersions(local: MarkedRelease, state: SchemaState): OwnerVersions {
  const versions = [...local.kinds].map(([owner, kinds]) => [owner, kinds.length] as const);
  return new Map(versions.filter(([owner, version]) => version > schemaOf(state, owner).applied));
}

/**
 * The versions that a serving member may migrate to. Its pending migrations are all `contract`, and they are due once
 * no member lacks them. A joining member counts, because its hooks already use the database.
 */
export function dueContracts(local: MarkedRelease, state: SchemaState): OwnerVersions {
  const pending = pendingVersions(local, state);
  return new Map([...pending].filter(([owner]) => !hasOlder(state.members, owner, pending)));
}

function obstacleTo(
  owner: string,
  local: MarkedRelease,
  state: SchemaState,
  others: readonly MemberState[],
): string | undefined {
  if (owner === APPLICATION && local.versions.internal !== state.internal) {
    return "the release changes the framework's own schema";
  }
  const kinds = local.kinds.get(owner) ?? [];
  const { applied, oldestCompatible } = schemaOf(state, owner);
  if (kinds.length < oldestCompatible)
    return `the release lacks ${describeVersion(owner, oldestCompatible)}`;
  if (kinds.length <= applied) return undefined;
  const unmarked = kinds.indexOf('unmarked', applied) + 1;
  if (unmarked > 0)
    return `${describeVersion(owner, unmarked)} is not marked with expand() or contract()`;
  const contract = kinds.indexOf('contract', applied) + 1;
  if (contract > 0 && contract < requiredVersion(kinds)) {
    return `${describeVersion(owner, contract)} is a pending contract() that is followed by an expand()`;
  }
  return legacyObstacle(others);
}

function legacyObstacle(members: readonly MemberState[]): string | undefined {
  const names = members.filter((it) => it.compatibility === undefined).map((it) => it.name);
  if (names.length === 0) return undefined;
  return `the framework release on ${names.join(', ')} does not support online upgrades`;
}

function extensionObstacle(
  local: Release,
  check: VersionCheck,
  others: readonly MemberState[],
): string | undefined {
  if (check.kind !== 'wait') return undefined;
  const blockers = others.filter(({ name }) => check.blockedBy.includes(name));
  const [unmarked] = blockers.flatMap(({ extensions = [] }) =>
    requiredExtensions(local, extensions).filter((name) => !extensions.includes(name)),
  );
  if (unmarked === undefined) return legacyObstacle(blockers);
  return `the API extension "${unmarked}" is not marked with expand()`;
}

/**
 * The members, without the differences from `local` that do not matter.
 *
 * A member that needs a newer schema is left out. It is waiting or has given up, so `local` can be restarted or rolled
 * back to meanwhile. The same holds for an API extension that is not in use yet. Both do count for a joining member,
 * because the others do not wait for that one.
 */
function membersToCompare(
  local: Release,
  state: SchemaState,
  members: readonly MemberState[],
  isJoining: boolean,
): MemberState[] {
  const { applied, oldestCompatible } = schemaOf(state, APPLICATION);
  const schema = Math.max(applied, local.compatibility?.requiredSchema ?? 0);
  const needsMoreThan = (version: number, member: MemberState): boolean =>
    (member.compatibility?.requiredSchema ?? member.schemaExternal) > version ||
    member.schemaInternal > state.internal;
  // A member that requires an extension waits for each of these members that lacks it.
  const awaited = state.members.filter((it) => !isHalfJoined(it) && !needsMoreThan(applied, it));
  return members.flatMap((member) => {
    if (needsMoreThan(schema, member)) return isJoining ? [member] : [];
    const isInUse = (name: string): boolean =>
      isJoining ||
      (!awaitsFeature(member, state) &&
        awaited.every(({ extensions }) => extensions?.includes(name)));
    return {
      ...member,
      ...(member.schemaExternal >= oldestCompatible && { schemaExternal: local.versions.external }),
      ...(hasCompatibleExtensions(local, member, isInUse) && { extensions: local.extensions }),
    };
  });
}

/** Whether the member cannot serve until a feature is migrated. */
function awaitsFeature({ requiredFeatures }: MemberState, state: SchemaState): boolean {
  return [...requiredFeatures].some(([name, version]) => version > schemaOf(state, name).applied);
}

function hasCompatibleExtensions(
  local: Release,
  { extensions = [], compatibility }: MemberState,
  isInUse: (name: string) => boolean,
): boolean {
  if (compatibility === undefined) return false;
  const theirs = requiredExtensions({ extensions, compatibility }, local.extensions).filter(
    (name) => local.extensions.includes(name) || isInUse(name),
  );
  return extensionsEqual(requiredExtensions(local, extensions), theirs);
}

/** A release's extensions, without the optional ones that are missing from `other`. */
function requiredExtensions(
  { extensions, compatibility }: Omit<Release, 'versions'>,
  other: readonly string[],
): string[] {
  const optional = compatibility?.optionalExtensions ?? [];
  return extensions.filter((name) => other.includes(name) || !optional.includes(name));
}

function combine(checks: readonly VersionCheck[]): VersionCheck {
  const behind = checks.find(({ kind }) => kind === 'behind');
  const blockedBy = [...new Set(checks.flatMap((it) => (it.kind === 'wait' ? it.blockedBy : [])))];
  return behind ?? (blockedBy.length > 0 ? { kind: 'wait', blockedBy } : { kind: 'proceed' });
}
