/** What the database records about its schema and about the members' releases (protocol.md, "Online upgrades"). */
import type { FeatureVersions } from '../../../settings/features.js';
import type { SqlExecutor } from '../../../settings/schema-update.js';
import {
  APPLICATION,
  CompatibilityTable,
  oldestCompatible,
  type Expansion,
} from '../../tables/compatibility-table.js';
import { FeaturesTable, type FeatureRelease } from '../../tables/features-table.js';
import { MembersTable } from '../../tables/members-table.js';
import { readSchemaVersions } from '../../tables/schema-versions.js';
import type { Compatibility, MemberRelease } from './check-versions.js';
import { INTERNAL_VERSION } from './core-schema.js';

/** Numbers of migrations by owner, which is {@link APPLICATION} or the name of a feature. */
export type OwnerVersions = ReadonlyMap<string, number>;

export interface MemberState extends MemberRelease {
  /** The migrations in the member's release. */
  readonly versions: OwnerVersions;
  readonly compatibility: Compatibility | undefined;
  /** The migrations of its features that it needs in order to serve. Empty for releases up to 0.6. */
  readonly requiredFeatures: FeatureVersions;
}

export interface SchemaState {
  /** The number of applied migrations of the framework. */
  readonly internal: number;
  readonly applied: OwnerVersions;
  readonly expansions: readonly Expansion[];
  readonly members: readonly MemberState[];
}

/**
 * A member stores its {@link Compatibility} among its features, under names that no feature can have. If it returns to
 * an earlier framework release, that release deletes them as features that it lacks.
 */
const RESERVED = 'core:';
/** Releases without features leave the rows behind, so they count only while this version matches the member's. */
const SCHEMA = `${RESERVED}schema`;
const REQUIRED_SCHEMA = `${RESERVED}required-schema`;
const REQUIRED_FEATURE = `${RESERVED}required-feature:`;
const OPTIONAL_EXTENSION = `${RESERVED}optional-extension:`;

/** Stores the parts of a member's release for which its row in the member table has no column. */
export function announceRelease(
  executor: SqlExecutor,
  memberId: number,
  features: FeatureVersions,
  schema: number,
  { requiredSchema, optionalExtensions }: Compatibility,
  requiredFeatures: FeatureVersions,
): Promise<void> {
  const entries = new Map(features).set(SCHEMA, schema).set(REQUIRED_SCHEMA, requiredSchema);
  for (const name of optionalExtensions) entries.set(OPTIONAL_EXTENSION + name, 1);
  for (const [name, version] of requiredFeatures) entries.set(REQUIRED_FEATURE + name, version);
  return new FeaturesTable(executor).announce(memberId, entries);
}

/** @param rows the members. Without them, the result has no members if the framework's tables have another layout. */
export async function readSchemaState(
  executor: SqlExecutor,
  rows?: readonly MemberRelease[],
): Promise<SchemaState> {
  const { internal, external } = await readSchemaVersions(executor);
  const features = new FeaturesTable(executor);
  const applied = new Map([[APPLICATION, external]]);
  for (const { name, version } of await features.schemas()) applied.set(name, version);
  const members =
    rows ?? (internal === INTERNAL_VERSION ? await new MembersTable(executor).list() : []);
  const releases = await features.releases();
  return {
    internal,
    applied,
    expansions: await new CompatibilityTable(executor).list(),
    members: members.map((row) => memberState(row, releases)),
  };
}

/** The number of applied migrations of `owner`, and the fewest that a release needs in order to use them. */
export function schemaOf(
  state: SchemaState,
  owner: string,
): { readonly applied: number; readonly oldestCompatible: number } {
  const applied = state.applied.get(owner) ?? 0;
  return { applied, oldestCompatible: oldestCompatible(state.expansions, owner, applied) };
}

/** Whether one of `members` uses the tables of `owner`, and has fewer of its migrations than `versions`. */
export function hasOlder(
  members: readonly MemberState[],
  owner: string,
  versions: OwnerVersions,
): boolean {
  return members.some(
    (member) => (member.versions.get(owner) ?? Infinity) < (versions.get(owner) ?? 0),
  );
}

/**
 * Records that a release which does not know the compatibility record cannot start on the migrations that it lacks.
 * Otherwise the status would offer a rollback to it. Records that a member relies on are kept.
 */
export async function ruleOutRollback(
  executor: SqlExecutor,
  release: OwnerVersions,
): Promise<void> {
  const { applied, expansions, members } = await readSchemaState(executor);
  for (const [owner, version] of release) {
    if (hasOlder(members, owner, applied)) continue;
    const kept = expansions.filter((expansion) => expansion.version <= version);
    await new CompatibilityTable(executor).replace(owner, kept);
  }
}

function memberState(row: MemberRelease, releases: readonly FeatureRelease[]): MemberState {
  const versions = new Map([[APPLICATION, row.schemaExternal]]);
  const optionalExtensions: string[] = [];
  const requiredFeatures = new Map<string, number>();
  let compatibility: Compatibility | undefined;
  const own = releases.filter(({ member }) => member === row.name);
  const isCurrent = own.find(({ feature }) => feature === SCHEMA)?.version === row.schemaExternal;
  for (const { feature, version } of own) {
    if (!feature.startsWith(RESERVED)) {
      versions.set(feature, version);
    } else if (feature.startsWith(OPTIONAL_EXTENSION)) {
      optionalExtensions.push(feature.slice(OPTIONAL_EXTENSION.length));
    } else if (feature.startsWith(REQUIRED_FEATURE)) {
      requiredFeatures.set(feature.slice(REQUIRED_FEATURE.length), version);
    } else if (feature === REQUIRED_SCHEMA && isCurrent) {
      compatibility = { requiredSchema: version, optionalExtensions };
    }
  }
  return { ...row, versions, compatibility, requiredFeatures };
}
