/** Describes the state of an upgrade for the status, the doctor and the probes. Pure. */
import { isHalfJoined } from '../../database/migrations/apply/check-versions.js';
import { migrationName } from '../../settings/migration-identity.js';
import { schemaOf, type SchemaState } from '../../database/migrations/apply/schema-state.js';
import { kindOf, type MigrationKind } from '../../settings/migration-marks.js';
import type { MigrationLists } from './migrator.js';
import type { EarlierRelease } from './release-history.js';

export interface SchemaStatus {
  /** Empty for the application. */
  readonly feature: string;
  readonly applied: number;
  /** A release with at least this many migrations can start. */
  readonly oldestCompatible: number;
  /** The number of migrations that each member had at its last start. */
  readonly members: readonly { readonly name: string; readonly version: number }[];
  /** The migrations of this member's release that the database lacks. */
  readonly pending: readonly {
    readonly version: number;
    readonly name: string;
    readonly kind: MigrationKind;
  }[];
}

export interface UpgradeStatus {
  /** The application comes first. */
  readonly schemas: readonly SchemaStatus[];
  readonly earlierReleases?: readonly EarlierRelease[];
  /** Why this member's release needs the waiting upgrade. */
  readonly waitingReason?: string | undefined;
  /** The error of this member's last attempt to apply the pending `contract` migrations. */
  readonly contractFailure?: string | undefined;
}

export function upgradeStatus(lists: MigrationLists, state: SchemaState): UpgradeStatus {
  const members = state.members.filter((member) => !isHalfJoined(member));
  const owners = new Set([
    ...lists.keys(),
    ...members.flatMap(({ versions }) => [...versions.keys()]),
  ]);
  const schemas = [...owners].map((owner): SchemaStatus => {
    const schema = schemaOf(state, owner);
    return {
      feature: owner,
      ...schema,
      members: members.flatMap(({ name, versions }) => {
        const version = versions.get(owner);
        return version === undefined ? [] : { name, version };
      }),
      pending: (lists.get(owner) ?? []).slice(schema.applied).map((migration, index) => ({
        version: schema.applied + index + 1,
        name: migrationName(migration),
        kind: kindOf(migration),
      })),
    };
  });
  return { schemas };
}
