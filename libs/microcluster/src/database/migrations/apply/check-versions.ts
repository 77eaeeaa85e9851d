/**
 * Decides at each start whether this member may proceed, must wait for others, or is too old (protocol.md, "Schema
 * versions").
 */
import { compareExtensions } from '../../../protocol/extensions.js';
import { isZeroTime } from '../../../protocol/time.js';
import { PENDING, type MemberRow } from '../../tables/members-table.js';
import type { SchemaVersions } from '../../tables/schema-versions.js';

/** A member's release, as recorded in its row of the member table. */
export type MemberRelease = Omit<MemberRow, 'address' | 'certificate'>;

/** The schema versions and API extensions that a member's code supports. */
export interface Release {
  readonly versions: SchemaVersions;
  /** All API extensions, including the internal ones. */
  readonly extensions: readonly string[];
  /** Absent for Go members, and for releases that do not know the compatibility record. */
  readonly compatibility?: Compatibility | undefined;
}

/** What a release can serve without. */
export interface Compatibility {
  /** The number of the application's migrations, without the `contract` migrations at the end of the list. */
  readonly requiredSchema: number;
  /** The API extensions that other members may lack. */
  readonly optionalExtensions: readonly string[];
}

/** The result of comparing this member's release with those of the other members. */
export type VersionCheck =
  /** All members run the same release. */
  | { readonly kind: 'proceed' }
  /** The named members have not been upgraded yet. */
  | { readonly kind: 'wait'; readonly blockedBy: readonly string[] }
  /** The named members are newer than this one, so its start fails with `message`. */
  | { readonly kind: 'behind'; readonly newer: readonly string[]; readonly message: string };

/** The `schema` phase comes before the migrations are applied, and the `extensions` phase after them. */
export type UpgradePhase = 'schema' | 'extensions';

/** The row id of the member that bootstraps the cluster. */
export const BOOTSTRAP_MEMBER_ID = 1;

/**
 * Compares this member's release with all members' releases, in one of the two phases of a start.
 *
 * Before the migrations, only schema versions can make the member wait. However, a member whose extensions would be
 * rejected after the migrations is rejected before them, so that it stores no version that others would wait for.
 *
 * @param members all rows. This member's own row and half-joined rows do not affect the result.
 */
export function checkRelease(
  phase: UpgradePhase,
  local: Release,
  members: readonly MemberRelease[],
): VersionCheck {
  const extensions = checkExtensions(local.extensions, members);
  if (phase === 'extensions') return extensions;
  const versions = checkVersions(local.versions, members);
  return versions.kind === 'proceed' && extensions.kind === 'behind' ? extensions : versions;
}

/** Whether `release` has migrations that `other` lacks. */
export function isNewer(release: SchemaVersions, other: SchemaVersions): boolean {
  return release.internal > other.internal || release.external > other.external;
}

/**
 * Compares schema versions. If any member has a higher version of either kind, the result is `behind`, even if others
 * lag.
 *
 * @param own the number of migrations of each kind that this release has
 */
export function checkVersions(
  local: SchemaVersions,
  members: readonly MemberRelease[],
): VersionCheck {
  return decide(
    members,
    (member) => member.schemaInternal > local.internal || member.schemaExternal > local.external,
    (member) => member.schemaInternal < local.internal || member.schemaExternal < local.external,
    `This node's version is behind, please upgrade`,
  );
}

/**
 * Compares API extensions. This member waits for a member that has none or fewer. It is behind a member that has more,
 * or the same number but different ones.
 *
 * @param own this daemon's extensions
 */
export function checkExtensions(
  local: readonly string[],
  members: readonly MemberRelease[],
): VersionCheck {
  const check = decide(
    members,
    (member) => compareExtensions(local, member.extensions) === 'own-behind',
    (member) => compareExtensions(local, member.extensions) === 'member-behind',
    `This node's API extensions are behind, please upgrade`,
  );
  if (check.kind !== 'behind') return check;
  // This release may be newer and have dropped an extension, which an upgrade would not fix.
  const theirs = members.find(({ name }) => name === check.newer[0])?.extensions ?? [];
  const lacking = theirs.find((name, index) => local[index] !== name);
  const message =
    `${check.message}: this release lacks "${lacking}", or lists it in a different position than ` +
    `${check.newer.join(', ')}. Only append names to apiExtensions; never remove or reorder them`;
  return { ...check, message };
}

/**
 * Whether a row belongs to a member that is still joining, or that crashed while joining. The role alone is not enough:
 * a member that has finished joining has written a heartbeat, but stays `PENDING` until the next heartbeat round. The
 * member that bootstrapped the cluster never joined.
 */
export function isHalfJoined({
  id,
  role,
  heartbeat,
}: Pick<MemberRelease, 'id' | 'role' | 'heartbeat'>): boolean {
  return role === PENDING && isZeroTime(heartbeat) && id !== BOOTSTRAP_MEMBER_ID;
}

function decide(
  members: readonly MemberRelease[],
  isNewer: (member: MemberRelease) => boolean,
  isOlder: (member: MemberRelease) => boolean,
  message: string,
): VersionCheck {
  // Ignore half-joined members. Go members compare the role with lowercase `pending`, so one blocks their upgrades forever.
  const settled = members.filter((member) => !isHalfJoined(member));
  const newer = settled.filter(isNewer).map((member) => member.name);
  if (newer.length > 0) return { kind: 'behind', newer, message };
  const blockedBy = settled.filter(isOlder).map((member) => member.name);
  return blockedBy.length > 0 ? { kind: 'wait', blockedBy } : { kind: 'proceed' };
}
