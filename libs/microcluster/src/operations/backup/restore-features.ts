/** Decides what a restore does with the tables of each feature. */
import type { StoredFeature } from '../../database/tables/features-table.js';

export interface FeaturePlan {
  /** The tables that the restore neither drops nor creates. */
  readonly keptTables: readonly string[];
  /** The cluster's features whose tables are dropped. */
  readonly dropped: readonly StoredFeature[];
  /** The backup's features whose tables are created. */
  readonly restored: readonly StoredFeature[];
}

export function planFeatures(
  inCluster: readonly StoredFeature[],
  inBackup: readonly StoredFeature[],
): FeaturePlan {
  const isKept = ({ name }: StoredFeature): boolean =>
    inCluster.some((feature) => feature.name === name && feature.restore === 'keep');
  const restored = inBackup.filter((feature) => !isKept(feature));
  const dropped = inCluster.filter((feature) => !isKept(feature));
  const keptTables = [...inCluster, ...inBackup].filter(isKept).flatMap(({ tables }) => tables);
  return { keptTables, dropped, restored };
}
