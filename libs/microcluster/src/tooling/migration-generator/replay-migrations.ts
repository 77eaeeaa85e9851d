/** Applies all migrations to an empty database, follows what each one does, and checks the claim of each `expand`. */
import type { QueryRunner } from 'typeorm';
import { errorMessage } from '../../errors/causes.js';
import { ConfigurationError } from '../../errors/expected-failure.js';
import { declarationOf } from '../../settings/migration-declarations.js';
import { kindOf, withoutMark } from '../../settings/migration-marks.js';
import type { ExternalUpdate } from '../../settings/schema-update.js';
import { breakingChanges } from '../../database/migrations/expand-check/breaking-changes.js';
import { describeFalseClaim } from '../../database/migrations/expand-check/constraint-changes.js';
import {
  readSchemaSnapshot,
  type SchemaSnapshot,
} from '../../database/migrations/expand-check/schema-snapshot.js';
import { UnexpectedSchemaError } from '../../database/migrations/data-checks/expect-schema.js';
import { trackMigration } from '../../database/migrations/data-checks/track-migration.js';
import { applyMigrations, type SchemaTarget } from '../../database/migrations/apply/migrations.js';
import { SchemaUpdateError } from '../../database/migrations/apply/schema-update-error.js';
import { TABLE_REGISTRY } from '../../database/tables/table-registry.js';
import type { SqlSession } from '../../database/sql/sql-session.js';
import { incompatibleFormats } from './format-changes.js';
import { storedObjects } from './read-schemas.js';
import { SchemaHistory } from './schema-history.js';
import { named } from './schema-model.js';

export interface Replay {
  /** Whether a table, view, index or trigger of this name is the application's. */
  readonly isOwn: (name: string) => boolean;
  readonly history: SchemaHistory;
  readonly falseClaims: readonly string[];
}

/** @throws ConfigurationError if a migration of the application fails; SchemaUpdateError for any other */
export async function replayMigrations(
  session: SqlSession,
  runner: QueryRunner,
  release: SchemaTarget,
): Promise<Replay> {
  // Omit these hooks, because the new migrations will meet the schema without what they add afterward.
  const features = (release.features ?? []).map((it) => ({ ...it, beforeMigrations: undefined }));
  await applyMigrations(session, { ...release, features, external: [] });
  const foreign = [...(await storedObjects(runner)), { name: runner.dataSource.metadataTableName }];
  const history = new SchemaHistory();
  const falseClaims: string[] = [];
  /** The result of the previous migration, if that was an `expand`. */
  let snapshot: SchemaSnapshot | undefined;
  const labelOf = (version: number): string => {
    const name = release.external[version - 1]?.name;
    return name ? `${version} (${name})` : String(version);
  };
  const observe = async (version: number, marked: ExternalUpdate, apply: () => Promise<void>) => {
    const before =
      kindOf(marked) === 'expand' ? (snapshot ?? (await readSchemaSnapshot(session))) : undefined;
    const columnFormats = declarationOf(marked, 'columnFormats');
    const acceptedDrops = declarationOf(marked, 'acceptedDrops');
    history.record(labelOf(version), await trackMigration(runner, apply), {
      acceptedDrops,
      columnFormats,
    });
    snapshot = before && (await readSchemaSnapshot(session, before));
    if (before === undefined || snapshot === undefined) return;
    const accepted = declarationOf(marked, 'acceptedConstraints');
    const changes = [
      ...breakingChanges(before, snapshot, accepted),
      ...incompatibleFormats(columnFormats),
    ];
    if (changes.length === 0) return;
    falseClaims.push(
      `Migration ${labelOf(version)} is marked with expand(), but ${describeFalseClaim(changes)}.`,
    );
  };
  try {
    await applyMigrations(session, {
      ...release,
      features,
      external: release.external.map(withoutMark),
      observe: ({ version, migration }, apply) =>
        observe(version, release.external[version - 1] ?? migration, apply),
    });
  } catch (error) {
    if (!(error instanceof SchemaUpdateError)) throw error;
    const { version, cause } = error;
    const advice =
      cause instanceof UnexpectedSchemaError || cause instanceof ConfigurationError
        ? ''
        : ' Correct it. If you generated it before a merge, delete it and generate it again.';
    const message = `Migration ${labelOf(version)} fails: ${errorMessage(cause)}.${advice}`;
    throw new ConfigurationError(message, { cause });
  }
  return {
    isOwn: (name) => TABLE_REGISTRY.isApplicationTable(name) && !named(foreign, name),
    history,
    falseClaims,
  };
}
