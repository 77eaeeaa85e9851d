/** Decides whether a backup fits the cluster, and what restoring it replaces. It changes nothing. */
import type { SqlEngine } from '@microcluster/dqlite';
import type { MigrationLists } from '../../cluster/upgrade/migrator.js';
import { describeVersion } from '../../cluster/upgrade/plan-upgrade.js';
import type { SchemaObject } from '../../database/copy/contents.js';
import {
  candidatesOf,
  findMisplaced,
  migrationHistories,
  type MigrationHistory,
} from '../../database/migrations/apply/migration-order.js';
import type { CopiedRows } from '../../database/member-rows/match-members.js';
import { readReferences, type Reference } from '../../database/member-rows/references.js';
import { schemaObjects } from '../../database/copy/read-contents.js';
import {
  readSchemaState,
  type OwnerVersions,
} from '../../database/migrations/apply/schema-state.js';
import { TABLE_REGISTRY } from '../../database/tables/table-registry.js';
import { shadowTablesOf } from '../../database/copy/virtual-tables.js';
import {
  executorOn,
  type AnyConnection,
  type CallOptions,
  withConnection,
} from '../../database/sql/any-connection.js';
import { BULK_STATEMENT_TIMEOUT_MS } from '../../database/sql/bulk-transaction.js';
import { foldName } from '../../database/sql/sql-literals.js';
import { APPLICATION } from '../../database/tables/compatibility-table.js';
import { FeaturesTable } from '../../database/tables/features-table.js';
import type { SchemaVersions } from '../../database/tables/schema-versions.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { timestampOf } from '../../settings/migration-identity.js';
import type { FeatureVersions } from '../../settings/features.js';
import { backupSchema, type BackupSchema } from './backup-contents.js';
import type { BackupHeader } from './backup-format.js';
import { planFeatures, type FeaturePlan } from './restore-features.js';
import { requireUsableSchema } from './restore-versions.js';
import { verifyBackup } from './verify-backup.js';

/** This release's schema versions, those of its features, and the migrations that they count. */
export type ReleaseVersions = SchemaVersions & {
  readonly features?: FeatureVersions;
  readonly migrations?: MigrationLists;
};

export interface InspectedBackup extends BackupSchema {
  readonly header: BackupHeader;
  /** How error messages refer to the backup. */
  readonly source: string;
}

export interface RestorePlan {
  readonly features: FeaturePlan;
  /** The owners whose tables are replaced. */
  readonly owners: readonly string[];
  /** The versions to migrate the backup to. They leave out a pending `contract`, which a member may still lack. */
  readonly targets: OwnerVersions;
  /** The cluster's objects before the restore. */
  readonly current: readonly SchemaObject[];
  /** The foreign keys after the backup has been migrated. Empty if it needs no migration. */
  readonly laterReferences: readonly Reference[];
  readonly isReplaced: (table: string) => boolean;
  /** The replaced tables that the backup lacks. */
  readonly droppedTables: readonly string[];
}

/** @throws MicroclusterError `BAD_REQUEST` if the file is corrupt */
export async function inspectBackup(
  file: string,
  source: string,
  engine: SqlEngine['name'],
  signal: AbortSignal,
): Promise<InspectedBackup> {
  const header = await verifyBackup(file, source, signal);
  return { header, source, ...(await backupSchema(file, source, engine, signal)) };
}

/** @throws MicroclusterError `CONFLICT` if the backup is from another application or from a newer release */
export async function planRestore(
  connection: AnyConnection,
  backup: InspectedBackup,
  versions: ReleaseVersions,
  options: CallOptions,
): Promise<RestorePlan> {
  const executor = executorOn(connection, options);
  const histories = await migrationHistories(executor);
  rejectOtherHistory(backup, APPLICATION, backup.header.schema.external, histories, versions);
  rejectNewerFramework(backup, versions);
  const features = planFeatures(
    await new FeaturesTable(executor).schemas(),
    backup.header.features ?? [],
  );
  const inBackup = new Map([[APPLICATION, backup.header.schema.external]]);
  for (const { name } of features.dropped) inBackup.set(name, 0);
  for (const { name, version } of features.restored) {
    rejectOtherHistory(backup, name, version, histories, versions);
    inBackup.set(name, version);
  }
  const local = new Map(versions.features).set(APPLICATION, versions.external);
  const state = await readSchemaState(executor);
  requireUsableSchema({ ...backup, versions: inBackup }, local, state);
  const kept = new Set(features.keptTables.map(foldName));
  const isReplaced = (name: string): boolean => !isReserved(name) && !kept.has(foldName(name));
  const current = await schemaObjects(connection, options);
  const droppedTables = missingTables(current, backup.objects).filter(isReplaced);
  const isOlder = [...inBackup].some(
    ([owner, version]) => version < (state.applied.get(owner) ?? 0),
  );
  return {
    features,
    owners: [...inBackup.keys()],
    targets: state.applied,
    current,
    laterReferences: isOlder ? await readReferences(executor) : [],
    isReplaced,
    droppedTables,
  };
}

/** Plans a restore without blocking writers. */
export async function previewRestore(
  sql: SqlEngine,
  backup: InspectedBackup,
  versions: ReleaseVersions,
  signal: AbortSignal,
): Promise<RestorePlan> {
  const options = { signal, deadlineMs: BULK_STATEMENT_TIMEOUT_MS };
  return withConnection(sql, signal, (connection) =>
    planRestore(connection, backup, versions, options),
  );
}

/** @param connection has the backup's tables */
export function copiedRows(
  connection: AnyConnection,
  { members }: InspectedBackup,
  { isReplaced, laterReferences }: RestorePlan,
): CopiedRows {
  return { connection, isCopied: isReplaced, members, laterReferences };
}

/** Whether the table belongs to the framework or to SQLite. */
export function isReserved(table: string): boolean {
  return TABLE_REGISTRY.policyOf(table).restore === 'keep';
}

/** The sorted names of the tables in `expected` that `actual` lacks. A virtual table stands for its shadow tables. */
export function missingTables(
  expected: readonly SchemaObject[],
  actual: readonly SchemaObject[],
): string[] {
  const shadows = expected.flatMap((object) => shadowTablesOf(object, expected));
  const present = new Set(tableNames([...actual, ...shadows]).map(foldName));
  return tableNames(expected)
    .filter((name) => !present.has(foldName(name)))
    .toSorted();
}

function tableNames(objects: readonly SchemaObject[]): string[] {
  return objects.filter(({ type }) => type === 'table').map(({ name }) => name);
}

function rejectOtherHistory(
  { header, histories, source }: InspectedBackup,
  owner: string,
  version: number,
  clusterHistories: ReadonlyMap<string, MigrationHistory>,
  { migrations }: ReleaseVersions,
): void {
  const inCluster = clusterHistories.get(owner) ?? [];
  const applied = histories.get(owner)?.slice(0, version) ?? [];
  const name = owner === APPLICATION ? header.firstUpdate : undefined;
  if (name !== undefined && version > 0) applied[0] ??= { name, id: timestampOf(name) };
  // Only this release's list can show that a function without an id has moved.
  const { index, movedTo } =
    findMisplaced(applied, inCluster) ??
    findMisplaced(applied, candidatesOf(migrations?.get(owner) ?? [])) ??
    {};
  if (index === undefined) return;
  const migration =
    index === 0 && owner === APPLICATION ? 'first migration' : describeVersion(owner, index + 1);
  const theirs = `its ${migration} is ${applied[index]?.name || 'an unnamed function'}`;
  const reason =
    movedTo === undefined
      ? `${source} is from another application: ${theirs}, but this cluster's is ${inCluster[index]?.name ?? 'another one'}. ` +
        'Nothing was changed. Check that this is the right cluster'
      : `${source} has another order of migrations: ${theirs}, which is this cluster's migration ${movedTo + 1}. ` +
        'Nothing was changed. Restore it on a new cluster of the release that created it';
  throw new MicroclusterError('CONFLICT', { reason });
}

function rejectNewerFramework(
  { header: { schema }, source }: InspectedBackup,
  versions: SchemaVersions,
): void {
  if (schema.internal <= versions.internal) return;
  const reason = `${source} has version ${schema.internal} of the framework's schema, but this release knows only version ${versions.internal}; upgrade all members before restoring it`;
  throw new MicroclusterError('CONFLICT', { reason });
}
