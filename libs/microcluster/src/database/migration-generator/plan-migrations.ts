/** Compares the entities with the result of the migrations, and plans the migrations that are missing. */
import { QueryFailedError, type DataSource, type EntityMetadata, type QueryRunner } from 'typeorm';
import { ConfigurationError } from '../../errors/expected-failure.js';
import { kindOf, type MigrationKind } from '../../settings/migration-marks.js';
import { breakingChanges } from '../compatibility/breaking-changes.js';
import { readSchemaSnapshot, type SchemaSnapshot } from '../compatibility/schema-snapshot.js';
import type { SchemaTarget } from '../schema/migrations.js';
import { withoutForeignKeys } from '../sql/foreign-keys.js';
import { executorOf, sessionsOf } from '../sql/typeorm-session.js';
import {
  describeChanges,
  describeNulls,
  describeRenamedTables,
  describeRisks,
  describeUndeclared,
  label,
} from './describe-changes.js';
import { readDeclaredSchema, readStoredSchema, type DeclaredSchema } from './read-schemas.js';
import { droppedColumns, likelyRenames, resolveRename, type Rename } from './renames.js';
import { replayMigrations } from './replay-migrations.js';
import { without, type SchemaModel } from './schema-model.js';
import { invalidObjects, objectsUsing, rolledBack } from './schema-probes.js';
import { rebuiltTables, schemaStatements } from './schema-statements.js';
import { targetSchema, transitionSchema } from './target-schema.js';

/** The values of the flags `--rename` and `--drop`. */
export interface PlanRequest {
  readonly rename?: readonly string[];
  readonly drop?: readonly string[];
}

export interface PlannedMigration {
  readonly kind: MigrationKind;
  readonly statements: readonly string[];
  readonly changes: readonly string[];
  /** Why an unmarked migration needs the waiting upgrade. */
  readonly reasons: readonly string[];
}

/** `@microcluster/tools` parses this in `migration/request-plan.ts`. */
export interface MigrationPlan {
  readonly existing: readonly { readonly name: string; readonly kind: MigrationKind }[];
  readonly falseClaims: readonly string[];
  /** Empty if the entities and the migrations match. */
  readonly differences: readonly string[];
  /** What the developer must resolve before there are any `migrations`. */
  readonly blockers: readonly string[];
  readonly migrations: readonly PlannedMigration[];
  readonly warnings: readonly string[];
  readonly undeclared: readonly string[];
}

/**
 * @param dataSource has the application's entities, and an empty database that the caller discards
 * @throws SchemaUpdateError if an existing migration fails; ConfigurationError if `request` does not fit the entities
 */
export function planMigrations(
  dataSource: DataSource,
  release: SchemaTarget,
  request: PlanRequest = {},
): Promise<MigrationPlan> {
  return sessionsOf(dataSource)(async (session) => {
    const { queryRunner: runner } = session;
    if (runner === undefined) throw new TypeError('The session has no query runner');
    const { isOwn, falseClaims } = await replayMigrations(session, runner, release);
    const ofFeatures = (release.features ?? [])
      .flatMap(({ entities }) => entities)
      .filter((entity) => dataSource.hasMetadata(entity))
      .map((entity) => dataSource.getMetadata(entity));
    const entities = without(dataSource.entityMetadatas, ofFeatures).filter((it) =>
      isOwn(it.tableName),
    );
    const planner = new Planner(runner, entities, isOwn);
    return {
      existing: release.external.map((it) => ({ name: it.name, kind: kindOf(it) })),
      falseClaims,
      ...(await withoutForeignKeys(session, () => rolledBack(runner, () => planner.plan(request)))),
    };
  });
}

/** A migration that has been run, and the schema after it. */
interface Trial extends Pick<PlannedMigration, 'statements' | 'changes'> {
  readonly result: SchemaSnapshot;
}

class Planner {
  constructor(
    private readonly runner: QueryRunner,
    private readonly entities: readonly EntityMetadata[],
    private readonly isOwn: (name: string) => boolean,
  ) {}

  async plan(request: PlanRequest): Promise<Omit<MigrationPlan, 'existing' | 'falseClaims'>> {
    const renames = await this.rename(request.rename ?? []);
    const [stored, declared] = await this.readSchemas();
    const users = await objectsUsing(this.runner, stored, droppedColumns(stored, declared));
    const obsolete = users.filter(({ type }) => type !== 'view');
    const target = targetSchema(stored, declared, obsolete);
    const differences = [
      ...renames.map(({ description }) => description),
      ...describeChanges(stored, target),
    ];
    const blockers = [
      ...likelyRenames(stored, declared, request.drop ?? []),
      ...users
        .filter((view) => target.objects.includes(view))
        .map(
          ({ name }) =>
            `The view ${label(name)} uses a column that would be dropped. Change the view first, in its entity ` +
            'or in a migration of your own.',
        ),
    ];
    const plan = {
      differences,
      blockers,
      migrations: [],
      warnings: [...describeRisks(stored, target), ...describeRenamedTables(stored, declared)],
      undeclared: describeUndeclared(target, declared),
    };
    if (differences.length === 0 || blockers.length > 0) return plan;
    try {
      const transition = transitionSchema(stored, target, obsolete);
      const migrations = await this.classify(renames, stored, transition, target);
      if (migrations[0]?.kind !== 'unmarked') {
        plan.warnings.push(
          ...describeNulls('the previous release', stored, transition),
          ...describeNulls('this release', target, transition),
        );
      }
      return { ...plan, migrations };
    } catch (error) {
      if (!(error instanceof QueryFailedError || error instanceof ConfigurationError)) throw error;
      const statement = error instanceof QueryFailedError ? `\n  in ${error.query}` : '';
      const blocker =
        `The migration would not work: ${error.message}${statement}\n` +
        '  Correct the entity, or make this change in a migration of your own.';
      return { ...plan, blockers: [blocker] };
    }
  }

  private async readSchemas(): Promise<[SchemaModel, DeclaredSchema]> {
    const stored = await readStoredSchema(this.runner, this.isOwn);
    return [stored, await readDeclaredSchema(this.runner, this.entities, stored)];
  }

  /** Runs before the comparison, because SQLite also updates the objects that use the old name. */
  private async rename(flags: readonly string[]): Promise<Rename[]> {
    const renames: Rename[] = [];
    for (const flag of flags) {
      const rename = resolveRename(flag, ...(await this.readSchemas()));
      await this.runner.query(rename.statement);
      renames.push(rename);
    }
    return renames;
  }

  /** The upgrade is online if both releases work on the `transition` schema. */
  private async classify(
    renames: readonly Rename[],
    stored: SchemaModel,
    transition: SchemaModel,
    target: SchemaModel,
  ): Promise<PlannedMigration[]> {
    const before = await readSchemaSnapshot(executorOf(this.runner));
    const whole = await rolledBack(this.runner, () => this.verified(stored, target));
    const expand = await this.run(stored, transition);
    const contract = await this.run(transition, target);
    const reasons = [
      ...renames.map(() => 'The previous release uses the old name.'),
      ...breakingChanges(before, expand.result).map((change) => `It ${change}.`),
      ...breakingChanges(contract.result, expand.result).map(
        (change) => `This release needs it at once: the schema without it ${change}.`,
      ),
    ];
    if (reasons.length > 0) {
      const statements = [...renames.map((it) => it.statement), ...whole.statements];
      const changes = [...renames.map((it) => it.description), ...whole.changes];
      return [{ kind: 'unmarked', statements, changes, reasons: [...new Set(reasons)] }];
    }
    const marked = (kind: MigrationKind, { statements, changes }: Trial): PlannedMigration[] =>
      statements.length === 0 ? [] : [{ kind, statements, changes, reasons }];
    return [...marked('expand', expand), ...marked('contract', contract)];
  }

  /** Like {@link run}, but fails if the migration breaks a view or a trigger. */
  private async verified(from: SchemaModel, to: SchemaModel): Promise<Trial> {
    const known = await invalidObjects(this.runner, from);
    const trial = await this.run(from, to);
    const invalid = without(await invalidObjects(this.runner, to), known);
    if (invalid.length > 0) throw new ConfigurationError(invalid.join('; '));
    return trial;
  }

  private async run(from: SchemaModel, to: SchemaModel): Promise<Trial> {
    const { runner } = this;
    const statements = schemaStatements(from, to, runner.dataSource.metadataTableName);
    for (const sql of statements) await runner.query(sql);
    const rebuilds = rebuiltTables(from, to).map(
      (name) => `rebuild the table ${label(name)}, which blocks writes while its rows are copied`,
    );
    return {
      statements,
      changes: [...describeChanges(from, to), ...rebuilds],
      result: await readSchemaSnapshot(executorOf(runner)),
    };
  }
}
