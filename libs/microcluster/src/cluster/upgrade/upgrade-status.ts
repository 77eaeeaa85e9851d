/** Describes the state of an upgrade for the status, the doctor and the probes. Pure. */
import { isHalfJoined } from '../../database/migrations/apply/check-versions.js';
import { migrationName } from '../../settings/migration-identity.js';
import { schemaOf, type SchemaState } from '../../database/migrations/apply/schema-state.js';
import { kindOf } from '../../settings/migration-marks.js';
import type { MigrationLists } from './migrator.js';
import type { UpgradeReport } from '../../protocol/upgrade-report.js';

export function describeSchemas(
  lists: MigrationLists,
  state: SchemaState,
): UpgradeReport['schemas'] {
  const members = state.members.filter((member) => !isHalfJoined(member));
  const owners = new Set([
    ...lists.keys(),
    ...members.flatMap(({ versions }) => [...versions.keys()]),
  ]);
  return [...owners].map((owner) => {
    const { applied, oldestCompatible } = schemaOf(state, owner);
    return {
      feature: owner,
      applied,
      oldest_compatible: oldestCompatible,
      members: members.flatMap(({ name, versions }) => {
        const version = versions.get(owner);
        return version === undefined ? [] : { name, version };
      }),
      pending: (lists.get(owner) ?? []).slice(applied).map((migration, index) => ({
        version: applied + index + 1,
        name: migrationName(migration),
        kind: kindOf(migration),
      })),
    };
  });
}
