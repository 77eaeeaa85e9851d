/** Checks that every member can serve on the schema that a restore leaves. Pure. */
import {
  schemaOf,
  type OwnerVersions,
  type SchemaState,
} from '../../database/migrations/apply/schema-state.js';
import {
  APPLICATION,
  oldestCompatible,
  type Expansion,
} from '../../database/tables/compatibility-table.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';

export interface RestoredVersions {
  /** The backup's version of each owner whose tables are replaced. It is 0 if the backup lacks them. */
  readonly versions: OwnerVersions;
  readonly expansions: readonly Expansion[];
  /** How error messages refer to the backup. */
  readonly source: string;
}

/**
 * A restore migrates the backup to the cluster's versions, as far as the restoring member has the migrations.
 *
 * @param local the versions of the release that performs the restore
 * @throws MicroclusterError `CONFLICT`
 */
export function requireUsableSchema(
  { versions, expansions, source }: RestoredVersions,
  local: OwnerVersions,
  state: SchemaState,
): void {
  for (const [owner, version] of versions) {
    const subject = owner === APPLICATION ? "the application's schema" : `the feature "${owner}"`;
    const { applied } = schemaOf(state, owner);
    const oldest = oldestCompatible(expansions, owner, version);
    const reachable = Math.max(version, local.get(owner) ?? 0);
    for (const member of [{ name: 'this release', versions: local }, ...state.members]) {
      const known = member.versions.get(owner);
      if (known === undefined) continue;
      if (known < oldest) {
        const reason = `${source} has version ${version} of ${subject}, but ${member.name} knows only version ${known}; upgrade all members before restoring it`;
        throw new MicroclusterError('CONFLICT', { reason });
      }
      const needed = Math.min(known, applied);
      if (reachable < needed) {
        const reason = `${source} lacks version ${needed} of ${subject}, which this member does not have; restore it on ${member.name}`;
        throw new MicroclusterError('CONFLICT', { reason });
      }
    }
  }
}
