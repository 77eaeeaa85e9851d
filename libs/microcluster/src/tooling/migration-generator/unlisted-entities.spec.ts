import { Module, type ModuleMetadata } from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import { TypeOrmModule } from '@nestjs/typeorm';
import { DataSource, Entity, EntitySchema, PrimaryColumn, ViewColumn, ViewEntity } from 'typeorm';
import { expect, it } from 'vitest';
import { TestApplication } from '../../module/application.fixture.js';
import type { DaemonArgs } from '../../module/daemon-args.js';
import { MicroclusterModule } from '../../module/microcluster.module.js';
import { describeUnlistedEntities, type UnlistedEntities } from './unlisted-entities.js';

function choreIn(table: string) {
  @Entity(table)
  class Chore {
    @PrimaryColumn('integer') id!: number;
  }
  return Chore;
}

const Chore = choreIn('chores');

@ViewEntity({ expression: 'SELECT 1 AS total' })
class ChoreTotal {
  @ViewColumn() total!: number;
}

@Entity('outside', { synchronize: false })
class Unmanaged {
  @PrimaryColumn('integer') id!: number;
}

const label = new EntitySchema({ name: 'Label', columns: { id: { type: Number, primary: true } } });
const NOTHING = { problems: [], warnings: [] };
/** It is never opened, so it needs no driver. */
const OTHER_DATABASE = { type: 'better-sqlite3', database: ':memory:', driver: {} } as const;

async function check(
  args: Partial<DaemonArgs>,
  ...imports: NonNullable<ModuleMetadata['imports']>
): Promise<UnlistedEntities> {
  await using application = await TestApplication.start(args, { imports });
  const { app } = application;
  return describeUnlistedEntities(app.get(ModulesContainer), app.get(DataSource));
}

it.each([
  ['Chore', Chore],
  ['ChoreTotal', ChoreTotal],
  ['Label', label],
])('names the unlisted entity %s once, and says where to add it', async (name, entity) => {
  const twice = [TypeOrmModule.forFeature([entity]), TypeOrmModule.forFeature([entity])];

  expect(await check({}, ...twice)).toEqual({
    problems: [expect.stringMatching(`entity ${name} is .* Add it to the "entities" option`)],
    warnings: [],
  });
});

it('names an entity whose class has the name of a listed one', async () => {
  const found = await check({ entities: [Chore] }, TypeOrmModule.forFeature([choreIn('others')]));

  expect(found.problems).toHaveLength(1);
});

it('asks for @Entity() on a plain class, as nest generate writes it', async () => {
  class Plain {}

  const { problems } = await check({ entities: [Plain] }, TypeOrmModule.forFeature([Plain]));

  expect(problems).toEqual([expect.stringContaining('Decorate it with @Entity()')]);
});

it('only warns about an entity that needs no migration', async () => {
  expect(await check({}, TypeOrmModule.forFeature([Unmanaged]))).toEqual({
    problems: [],
    warnings: [expect.stringContaining('Unmanaged')],
  });
});

it('accepts listed entities', async () => {
  const entities = [Chore, ChoreTotal, Unmanaged, label];

  expect(await check({ entities }, TypeOrmModule.forFeature(entities))).toEqual(NOTHING);
});

it('accepts entities that are loaded automatically', async () => {
  const typeorm = { autoLoadEntities: true };

  expect(await check({ typeorm }, TypeOrmModule.forFeature([Chore]))).toEqual(NOTHING);
});

it("accepts a library's entities", async () => {
  const feature = MicroclusterModule.forFeature({
    name: 'chores',
    migrations: [],
    entities: [Chore],
  });

  expect(await check({}, feature, TypeOrmModule.forFeature([Chore]))).toEqual(NOTHING);
});

it.each(['legacy', 'default'])('accepts the entities of another data source, %s', async (name) => {
  const other = TypeOrmModule.forRoot({ ...OTHER_DATABASE, name, manualInitialization: true });
  await using application = await TestApplication.start(
    {},
    { imports: [other, TypeOrmModule.forFeature([Chore], name)] },
  );
  const modules = application.app.get(ModulesContainer);

  expect(describeUnlistedEntities(modules, new DataSource(OTHER_DATABASE))).toEqual(NOTHING);
});

it("ignores the application's own provider with the token of a repository", async () => {
  const own = { provide: 'ChoreRepository', inject: [DataSource], useFactory: () => ({}) };
  @Module({ providers: [own] })
  class Own {}

  expect(await check({}, Own)).toEqual(NOTHING);
});
