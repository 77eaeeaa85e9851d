/** Runs the statements of the new migrations, to verify them and to decide whether the upgrade needs a pause. */
import type { QueryRunner } from 'typeorm';
import { ConfigurationError } from '../../errors/expected-failure.js';
import { breakingChanges } from '../../database/migrations/expand-check/breaking-changes.js';
import type { BreakingChange } from '../../database/migrations/expand-check/constraint-changes.js';
import {
  readSchemaSnapshot,
  type SchemaSnapshot,
} from '../../database/migrations/expand-check/schema-snapshot.js';
import { describeChanges, label } from './describe-changes.js';
import { storedObjects } from './read-schemas.js';
import { isSameName, without, type SchemaModel } from './schema-model.js';
import { invalidObjects, rolledBack } from './schema-probes.js';
import { droppedObjects, rebuiltTables, schemaStatements } from './schema-statements.js';

/** A migration that has been run, and the schema after it. */
export interface MigrationRun {
  /** The argument of `expectSchema()`. Empty unless the migration rebuilds a table. */
  readonly expected: readonly string[];
  readonly statements: readonly string[];
  readonly changes: readonly string[];
  readonly result: SchemaSnapshot;
}

export interface MigrationRuns {
  /** The change as one migration. */
  readonly whole: MigrationRun;
  readonly expand: MigrationRun;
  readonly contract: MigrationRun;
  /** What `expand` does to the previous release. */
  readonly forPrevious: readonly BreakingChange[];
  /** What the absence of `contract` does to the new release. */
  readonly forNext: readonly BreakingChange[];
}

/** @throws QueryFailedError or ConfigurationError if a migration does not work */
export async function runGenerated(
  runner: QueryRunner,
  [stored, transition, target]: readonly [SchemaModel, SchemaModel, SchemaModel],
): Promise<MigrationRuns> {
  const before = await readSchemaSnapshot(runner);
  const whole = await rolledBack(runner, () => verified(runner, stored, target));
  const expand = await run(runner, stored, transition);
  const contract = await run(runner, transition, target);
  return {
    whole,
    expand,
    contract,
    forPrevious: breakingChanges(before, expand.result),
    forNext: breakingChanges(contract.result, expand.result),
  };
}

/** Like {@link run}, but fails if the migration breaks a view, a trigger or a foreign key. */
async function verified(
  runner: QueryRunner,
  from: SchemaModel,
  to: SchemaModel,
): Promise<MigrationRun> {
  const known = await invalidObjects(runner, from);
  const result = await run(runner, from, to);
  const invalid = without(await invalidObjects(runner, to), known);
  if (invalid.length > 0) throw new ConfigurationError(invalid.join('; '));
  await runner.query('PRAGMA foreign_key_check');
  return result;
}

async function run(runner: QueryRunner, from: SchemaModel, to: SchemaModel): Promise<MigrationRun> {
  const rebuilt = rebuiltTables(from, to);
  const replaced = [
    ...rebuilt.map((name) => ({ type: 'table', name })),
    ...droppedObjects(from, to),
  ];
  const expected = (rebuilt.length === 0 ? [] : await storedObjects(runner))
    .filter(({ type, name }) =>
      replaced.some((it) => it.type === type && isSameName(it.name, name)),
    )
    .map(({ sql }) => sql);
  const statements = schemaStatements(from, to, runner.dataSource.metadataTableName);
  for (const sql of statements) await runner.query(sql);
  const rebuilds = rebuilt.map(
    (name) => `rebuild the table ${label(name)}, which blocks writes while its rows are copied`,
  );
  return {
    expected,
    statements,
    changes: [...describeChanges(from, to), ...rebuilds],
    result: await readSchemaSnapshot(runner),
  };
}
