/** Applies all migrations to an empty database, and checks the claim of each `expand` on the way. */
import type { QueryRunner } from 'typeorm';
import { kindOf, withoutMark } from '../../settings/migration-marks.js';
import { breakingChanges } from '../compatibility/breaking-changes.js';
import { readSchemaSnapshot } from '../compatibility/schema-snapshot.js';
import { applyMigrations, type SchemaTarget } from '../schema/migrations.js';
import { TABLE_REGISTRY } from '../schema/table-registry.js';
import type { SqlSession } from '../sql/sql-session.js';
import { storedObjects } from './read-schemas.js';
import { named } from './schema-model.js';

export interface Replay {
  /** Whether a table, view, index or trigger of this name is the application's. */
  readonly isOwn: (name: string) => boolean;
  readonly falseClaims: readonly string[];
}

/** @throws SchemaUpdateError if a migration fails */
export async function replayMigrations(
  session: SqlSession,
  runner: QueryRunner,
  release: SchemaTarget,
): Promise<Replay> {
  const external = release.external.map(withoutMark);
  const applyFirst = (count: number): Promise<unknown> =>
    applyMigrations(session, { ...release, external: external.slice(0, count) });
  await applyFirst(0);
  const foreign = [...(await storedObjects(runner)), { name: runner.dataSource.metadataTableName }];
  const falseClaims: string[] = [];
  for (const [at, migration] of release.external.entries()) {
    if (kindOf(migration) !== 'expand') continue;
    await applyFirst(at);
    const before = await readSchemaSnapshot(session);
    await applyFirst(at + 1);
    const changes = breakingChanges(before, await readSchemaSnapshot(session));
    if (changes.length === 0) continue;
    falseClaims.push(
      `Migration ${at + 1}${migration.name && ` (${migration.name})`} is marked with expand(), but it ` +
        `${changes.join(', and ')}. Remove the mark, or move that change to another migration.`,
    );
  }
  await applyFirst(external.length);
  return {
    isOwn: (name) => TABLE_REGISTRY.isApplicationTable(name) && !named(foreign, name),
    falseClaims,
  };
}
