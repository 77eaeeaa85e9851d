/** Compares the entities with the result of the migrations, and plans the migrations that are missing. */
import { rulesOf } from '@microcluster/dqlite/internal';
import { QueryFailedError, type DataSource, type EntityMetadata, type QueryRunner } from 'typeorm';
import { ConfigurationError } from '../../errors/expected-failure.js';
import { kindOf, type MigrationKind } from '../../settings/migration-marks.js';
import { trackMigration } from '../../database/migrations/data-checks/track-migration.js';
import { featureNotes, featureProblems } from '../../database/migrations/apply/feature-problems.js';
import type { SchemaTarget } from '../../database/migrations/apply/migrations.js';
import { withoutForeignKeys } from '../../database/sql/foreign-keys.js';
import { sessionsOf } from '../../database/sql/typeorm-session.js';
import { describeChanges, describeUndeclared, label } from './describe-changes.js';
import {
  describeNulls,
  describeRedirections,
  describeRisks,
  describeUnfitKeys,
} from './describe-risks.js';
import { reviewDrops } from './dropped-items.js';
import {
  compareFormats,
  describeAssumedFormats,
  describeFormatChange,
  describeFormatRisk,
} from './format-changes.js';
import { junctionColumnRenames, junctionTableRenames } from './junction-renames.js';
import { leftoverConstraints } from './leftover-tables.js';
import { runGenerated } from './migration-runs.js';
import {
  describeTakenNames,
  readDeclaredSchema,
  readStoredSchema,
  type DeclaredSchema,
} from './read-schemas.js';
import { describeRenamedTables } from './renamed-tables.js';
import { droppedColumns, likelyRenames, resolveRename, type Rename } from './renames.js';
import { replayMigrations, type Replay } from './replay-migrations.js';
import { without, type SchemaModel } from './schema-model.js';
import { brokenTriggers, objectsUsing, rolledBack } from './schema-probes.js';
import { splitMigrations, type PlannedMigration } from './split-migrations.js';
import { targetSchema, transitionSchema } from './target-schema.js';
import { describeMissingBackfills, newTrees } from './tree-changes.js';

/** The values of the flags of `microcluster migration generate`. */
export interface PlanRequest {
  readonly rename?: readonly string[];
  readonly drop?: readonly string[];
  readonly acceptDrop?: readonly string[];
  readonly acceptConstraints?: boolean;
}

/** `@microcluster/tools` parses this in `migration/request-plan.ts`. */
export interface MigrationPlan {
  readonly existing: readonly { readonly name: string; readonly kind: MigrationKind }[];
  readonly falseClaims: readonly string[];
  /** The other faults of the list and of the entities that fail a check. */
  readonly problems: readonly string[];
  /** Empty if the entities and the migrations match. */
  readonly differences: readonly string[];
  /** What the developer must resolve before there are any `migrations`. */
  readonly blockers: readonly string[];
  readonly migrations: readonly PlannedMigration[];
  readonly warnings: readonly string[];
  /** The limits of a comparison that has found no difference, or the features' notes on the `migrations`. */
  readonly notes: readonly string[];
  readonly undeclared: readonly string[];
}

type Comparison = Omit<MigrationPlan, 'existing' | 'falseClaims'>;

/**
 * @param dataSource has the application's entities, and an empty database that the caller discards
 * @throws ConfigurationError if an existing migration fails, or if `request` does not fit the entities
 */
export function planMigrations(
  dataSource: DataSource,
  release: SchemaTarget,
  request: PlanRequest = {},
): Promise<MigrationPlan> {
  return sessionsOf(dataSource)(async (session) => {
    const { queryRunner: runner } = session;
    if (runner === undefined) throw new TypeError('The session has no query runner');
    const replay = await replayMigrations(session, runner, release);
    const ofFeatures = (release.features ?? [])
      .flatMap(({ entities }) => entities)
      .filter((entity) => dataSource.hasMetadata(entity))
      .map((entity) => dataSource.getMetadata(entity));
    const all = without(dataSource.entityMetadatas, ofFeatures);
    const entities = all.filter((it) => replay.isOwn(it.tableName));
    const taken = await describeTakenNames(runner, without(all, entities));
    const planner = new Planner(runner, entities, replay, release);
    return {
      existing: release.external.map((it) => ({ name: it.name, kind: kindOf(it) })),
      falseClaims: replay.falseClaims,
      ...(await withoutForeignKeys(session, () =>
        rolledBack(runner, () => planner.plan(request, taken)),
      )),
    };
  });
}

class Planner {
  constructor(
    private readonly runner: QueryRunner,
    private readonly entities: readonly EntityMetadata[],
    private readonly replay: Replay,
    private readonly release: SchemaTarget,
  ) {}

  /** @param taken describes the entities whose table belongs to another owner */
  async plan(request: PlanRequest, taken: readonly string[]): Promise<Comparison> {
    const { runner, entities, release } = this;
    const { history } = this.replay;
    const renames = await this.rename(request.rename ?? []);
    const [stored, declared] = await this.readSchemas();
    const users = await objectsUsing(runner, stored, droppedColumns(stored, declared));
    const obsolete = users.filter(({ type }) => type !== 'view');
    const target = targetSchema(stored, declared, obsolete);
    const isPorted = rulesOf(runner.dataSource).dialect !== 'sqlite';
    const formats = compareFormats([stored, target], entities, history, isPorted);
    const drops = reviewDrops(history, entities, stored, request.acceptDrop ?? []);
    const trees = newTrees(entities, stored);
    const redirections = describeRedirections(stored, target);
    const faults = [...taken, ...history.conflicts, ...drops.problems];
    const differences = [
      ...renames.map(({ description }) => description),
      ...describeChanges(stored, target),
      ...formats.changes.map(describeFormatChange),
      ...formats.extensions,
    ];
    const isNeeded = differences.length > 0 || request.acceptDrop?.[0] !== undefined;
    const doubts = describeAssumedFormats(formats, false);
    const ofFeatures = await featureProblems(runner, release);
    const plan = {
      problems: [...faults, ...(await brokenTriggers(runner, stored)), ...ofFeatures.values()],
      differences,
      blockers: [
        ...faults,
        ...likelyRenames(stored, declared, request.drop ?? []),
        ...users.filter((view) => target.objects.includes(view)).map(describeBlockingView),
      ],
      migrations: [],
      warnings: [
        ...drops.warnings,
        ...describeRisks(stored, target),
        ...describeUnfitKeys(stored, target, declared),
        ...formats.changes.map(describeFormatRisk),
        ...doubts,
        ...redirections,
        ...describeRenamedTables(stored, declared, trees),
        ...describeMissingBackfills(trees),
      ],
      notes: isNeeded || doubts.length > 0 ? [] : describeAssumedFormats(formats, true),
      undeclared: describeUndeclared(target, declared),
    };
    if (!isNeeded || plan.blockers.length > 0) return plan;

    const notes = await featureNotes(runner, release);
    const transition = transitionSchema(stored, target, declared, obsolete);
    const runs = await runGenerated(runner, [stored, transition, target]).catch(describeFailedRun);
    if ('blocker' in runs) return { ...plan, blockers: [runs.blocker] };
    const caused = [...(await featureProblems(runner, release))]
      .filter(([subject]) => !ofFeatures.has(subject))
      .map(([, problem]) => `The migration would cause this problem: ${problem}`);
    if (caused.length > 0) return { ...plan, blockers: caused };
    const accepted = request.acceptConstraints
      ? 'all'
      : leftoverConstraints(stored, target, declared);
    const split = splitMigrations({
      ...runs,
      renames,
      formats: formats.changes,
      trees,
      redirections,
      accepted,
    });
    const [first, ...rest] = split.migrations;
    if (first.kind !== 'unmarked') {
      plan.warnings.push(
        ...split.warnings,
        ...describeNulls('the previous release', stored, transition),
        ...describeNulls('this release', target, transition),
      );
    }
    const stated = { acceptedDrops: drops.accepted, columnFormats: formats.unstated };
    const changes = [
      ...drops.accepted.map((path) => `accept the drop of ${path}`),
      ...formats.extensions,
      ...first.changes,
    ];
    return {
      ...plan,
      notes,
      migrations: [
        { ...first, changes, declarations: { ...first.declarations, ...stated } },
        ...rest,
      ],
    };
  }

  private async readSchemas(): Promise<[SchemaModel, DeclaredSchema]> {
    const stored = await readStoredSchema(this.runner, this.replay.isOwn);
    return [
      stored,
      await readDeclaredSchema(this.runner, this.entities, stored, this.replay.history),
    ];
  }

  /** Runs before the comparison, because SQLite also updates the objects that use the old name. */
  private async rename(flags: readonly string[]): Promise<Rename[]> {
    if (flags.length === 0) return [];
    const { runner, entities } = this;
    const renames: Rename[] = [];
    const apply = async (find: (stored: SchemaModel, declared: SchemaModel) => Rename[]) => {
      for (const rename of find(...(await this.readSchemas()))) {
        await runner.query(rename.statement);
        renames.push(rename);
      }
    };
    const effect = await trackMigration(runner, async () => {
      for (const flag of flags) await apply((...schemas) => [resolveRename(flag, ...schemas)]);
      await apply((stored) => junctionTableRenames(entities, renames, stored));
      await apply((...schemas) => junctionColumnRenames(entities, ...schemas));
    });
    this.replay.history.record('', effect);
    return renames;
  }
}

function describeBlockingView({ name }: { readonly name: string }): string {
  return (
    `The view ${label(name)} uses a column that would be dropped. Change the view first, in its entity ` +
    'or in a migration of your own.'
  );
}

function describeFailedRun(error: unknown): { readonly blocker: string } {
  if (!(error instanceof QueryFailedError || error instanceof ConfigurationError)) throw error;
  const statement = error instanceof QueryFailedError ? `\n  in ${error.query}` : '';
  return {
    blocker:
      `The migration would not work: ${error.message}${statement}\n` +
      '  Correct the entity, or make this change in a migration of your own.',
  };
}
