/** Decides what a restore does with the tables of each feature. */
import type { FeatureRelease, StoredFeature } from '../../database/tables/features-table.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { FeatureVersions } from '../../settings/features.js';

export interface FeatureFacts {
  /** The features of the release that performs the restore. */
  readonly local: FeatureVersions;
  readonly inCluster: readonly StoredFeature[];
  readonly inBackup: readonly StoredFeature[];
  /** The features of all members. */
  readonly releases: readonly FeatureRelease[];
}

export interface FeaturePlan {
  /** The tables that the restore neither drops nor creates. */
  readonly keptTables: readonly string[];
  /** The cluster's features whose tables are dropped. */
  readonly dropped: readonly StoredFeature[];
  /** The backup's features whose tables are created. */
  readonly restored: readonly StoredFeature[];
}

/**
 * @param source how error messages refer to the backup
 * @throws MicroclusterError `CONFLICT` if a member would be left with tables of another version than its own
 */
export function planFeatures(facts: FeatureFacts, source: string): FeaturePlan {
  const { local, inCluster, inBackup, releases } = facts;
  const isKept = ({ name }: StoredFeature): boolean =>
    inCluster.some((feature) => feature.name === name && feature.restore === 'keep');
  const restored = inBackup.filter((feature) => !isKept(feature));
  const dropped = inCluster.filter((feature) => !isKept(feature));

  for (const { name, version } of restored) {
    const known = local.get(name) ?? Infinity;
    if (version <= known) continue;
    const reason = `${source} has version ${version} of the feature "${name}", but this release knows only version ${known}; upgrade all members before restoring it`;
    throw new MicroclusterError('CONFLICT', { reason });
  }
  // This member cannot migrate a feature that it lacks.
  for (const { name, version } of dropped) {
    const user = releases.find(({ feature }) => feature === name);
    const isUnchanged = restored.some((other) => other.name === name && other.version === version);
    if (local.has(name) || user === undefined || isUnchanged) continue;
    const reason = `${source} lacks version ${version} of the feature "${name}", which this member does not have; restore it on ${user.member}`;
    throw new MicroclusterError('CONFLICT', { reason });
  }
  const keptTables = [...inCluster, ...inBackup].filter(isKept).flatMap(({ tables }) => tables);
  return { keptTables, dropped, restored };
}
