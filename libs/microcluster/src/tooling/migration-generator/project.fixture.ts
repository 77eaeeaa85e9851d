/** An application whose entities change from release to release, and a database with its data. */
import { DqliteDataSource, type DqliteDataSourceOptions, SqliteEngine } from '@microcluster/dqlite';
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Type } from '@nestjs/common';
import { EntitySchema, type EntitySchemaOptions } from 'typeorm';
import type { Feature } from '../../settings/features.js';
import { contract, expand, withoutMark } from '../../settings/migration-marks.js';
import type { ExternalUpdate, SchemaUpdate } from '../../settings/schema-update.js';
import { expectSchema } from '../../database/migrations/data-checks/expect-schema.js';
import { verifyValues } from '../../database/migrations/data-checks/verify-values.js';
import { applyMigrations, type SchemaTarget } from '../../database/migrations/apply/migrations.js';
import { sessionsOf } from '../../database/sql/typeorm-session.js';
import { planMigrations, type MigrationPlan, type PlanRequest } from './plan-migrations.js';
import type { MigrationStep } from './split-migrations.js';

export type Entity = EntitySchemaOptions<Record<string, unknown>>;

export function table(
  name: string,
  columns: Entity['columns'] = {},
  rest: Partial<Entity> = {},
): Entity {
  const id = { type: 'integer', primary: true, generated: 'increment' } as const;
  return { name, tableName: name, columns: { id, ...columns }, ...rest };
}

export function view(name: string, expression: string): Entity {
  return { name, tableName: name, type: 'view', expression, columns: {} };
}

export function sql(...steps: MigrationStep[]): SchemaUpdate {
  return async (db) => {
    for (const step of steps) {
      if (typeof step === 'string') await db.execute(step);
      else if ('expectSchema' in step) await expectSchema(db, step.expectSchema);
      else await verifyValues(db, step.verifyValues);
    }
  };
}

export class Project implements Disposable {
  migrations: ExternalUpdate[];
  features: Feature[] = [];
  classes: Type[] = [];
  options: Pick<DqliteDataSourceOptions, 'portedFrom' | 'entityPrefix' | 'namingStrategy'> = {};
  /** In memory, because the tests would otherwise spend most of their time in fsync. */
  private readonly folder = mkdtempSync('/dev/shm/microcluster-generator-');
  private databases = 0;

  constructor(...handwritten: string[]) {
    this.migrations = [sql(...handwritten)];
  }

  plan(entities: Entity[], request?: PlanRequest): Promise<MigrationPlan> {
    return this.open(`scratch-${this.databases++}`, entities, (source) =>
      planMigrations(source, this.release(this.migrations), request),
    );
  }

  /** The flags that accept every drop that the generator asks about, and its questions. */
  async acceptingDrops(
    entities: Entity[],
    request?: PlanRequest,
  ): Promise<[PlanRequest, readonly string[]]> {
    const { blockers } = await this.plan(entities, request);
    const values = (flag: RegExp) => blockers.flatMap((it) => flag.exec(it)?.[1] ?? []);
    const flags = { drop: values(/--drop (.*)\.$/), acceptDrop: values(/--accept-drop (.*)\.$/) };
    return [{ ...request, ...flags }, blockers];
  }

  /** Appends the planned migrations. @param omitted a check to remove from them */
  async generate(
    entities: Entity[],
    request?: PlanRequest,
    omitted?: 'expectSchema' | 'verifyValues',
  ): Promise<MigrationPlan> {
    const plan = await this.plan(entities, request);
    if (plan.blockers.length > 0) throw new Error(plan.blockers.join('\n'));
    for (const { kind, statements, declarations } of plan.migrations) {
      const steps = statements.filter(
        (it) => typeof it === 'string' || !(omitted && omitted in it),
      );
      const migration = Object.assign(sql(...steps), declarations);
      this.migrations.push(kind === 'unmarked' ? migration : { expand, contract }[kind](migration));
    }
    return plan;
  }

  /** Applies the first `count` migrations to the data, and runs `work` on new connections. */
  async run<T>(
    entities: Entity[],
    work: (source: DqliteDataSource) => Promise<T>,
    count?: number,
  ): Promise<T> {
    await this.open('data', entities, async (source) => {
      const release = this.release(this.migrations.slice(0, count).map(withoutMark));
      await sessionsOf(source)((session) => applyMigrations(session, release));
    });
    return this.open('data', entities, work);
  }

  query(statement: string): Promise<unknown> {
    return this.run([], (source) => source.query(statement));
  }

  /** What TypeORM's schema builder would still change. */
  async typeormDifference(entities: Entity[]): Promise<string[]> {
    const log = await this.run(entities, (source) => source.driver.createSchemaBuilder().log());
    return log.upQueries.map(({ query }) => query);
  }

  [Symbol.dispose](): void {
    rmSync(this.folder, { recursive: true, force: true });
  }

  private release(external: ExternalUpdate[]): SchemaTarget {
    return { external, features: this.features, classes: this.classes };
  }

  private async open<T>(
    name: string,
    entities: Entity[],
    work: (source: DqliteDataSource) => Promise<T>,
  ): Promise<T> {
    const source = await new DqliteDataSource({
      ...this.options,
      engine: new SqliteEngine({ file: join(this.folder, name) }),
      entities: [
        ...entities.map((it) => new EntitySchema(it)),
        ...this.features.flatMap((it) => it.entities),
      ],
    }).initialize();
    return work(source).finally(() => source.destroy());
  }
}
