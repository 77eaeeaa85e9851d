/** Decides whether this member's features let it proceed, make it wait, or are too old (protocol.md, "Features"). */
import type { FeatureVersions } from '../../../settings/features.js';
import type { FeatureRelease, StoredFeature } from '../../tables/features-table.js';
import type { VersionCheck } from './check-versions.js';

type StoredVersion = Pick<StoredFeature, 'name' | 'version'>;

/** The names of the features that have migrations which the database lacks. */
function pendingFeatures(local: FeatureVersions, stored: readonly StoredVersion[]): string[] {
  return [...local]
    .filter(([name, version]) => version > (stored.find((row) => row.name === name)?.version ?? 0))
    .map(([name]) => name);
}

/**
 * A feature's migrations wait for every member that has an older version of it. A member without the feature does not
 * use its tables, so adding a library needs no downtime.
 *
 * @param releases the features of the other members
 */
export function checkFeatures(
  local: FeatureVersions,
  stored: readonly StoredVersion[],
  releases: readonly FeatureRelease[],
): VersionCheck {
  const ahead = stored.find(({ name, version }) => version > (local.get(name) ?? Infinity));
  if (ahead !== undefined) {
    const { name, version } = ahead;
    const newer = releases.filter((other) => other.feature === name && other.version >= version);
    const message =
      `The database has version ${version} of the feature "${name}", but this release has only version ` +
      `${local.get(name)}; install the release that the other members run`;
    return { kind: 'behind', newer: newer.map(({ member }) => member), message };
  }
  const pending = pendingFeatures(local, stored);
  const older = releases.filter(
    ({ feature, version }) => pending.includes(feature) && version < (local.get(feature) ?? 0),
  );
  if (older.length === 0) return { kind: 'proceed' };
  return { kind: 'wait', blockedBy: [...new Set(older.map(({ member }) => member))] };
}
