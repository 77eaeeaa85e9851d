/** Contract: after an INSERT, entities hold the values that TypeORM's own driver reads back with a second statement. */
import 'reflect-metadata';
import {
  ChildEntity,
  Column,
  CreateDateColumn,
  Entity,
  PrimaryColumn,
  PrimaryGeneratedColumn,
  TableInheritance,
  UpdateDateColumn,
  VersionColumn,
} from 'typeorm';
import { beforeEach, describe, expect, it } from 'vitest';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

const quoted = {
  to: (value?: string) => value && `<${value}>`,
  from: (value: string) => value.slice(1, -1),
};

@Entity()
class Ticket {
  @PrimaryColumn()
  code!: string;

  @Column()
  title!: string;

  @Column({ default: 3 })
  priority!: number;

  @Column({ default: false })
  isOpen!: boolean;

  @Column({ default: '<low>', transformer: quoted })
  level!: string;

  @Column({ type: 'simple-json', default: '"{}"' })
  notes!: string;

  @Column({ default: 7, insert: false })
  score!: number;

  @VersionColumn()
  version!: number;

  @CreateDateColumn()
  createdAt!: Date;

  @UpdateDateColumn()
  updatedAt!: Date;
}

@Entity()
class Counter {
  @PrimaryGeneratedColumn()
  id!: number;

  @Column({ default: 0 })
  count!: number;
}

@Entity()
@TableInheritance({ column: { name: 'kind', type: 'varchar' } })
class Animal {
  @PrimaryGeneratedColumn()
  id!: number;

  @Column()
  name!: string;
}

@ChildEntity()
class Cat extends Animal {
  @Column({ default: 9 })
  lives!: number;
}

describe.each(ENGINES)('inserted entities on $name', (engine) => {
  const databases = databasesOn(engine);
  let dataSource: DqliteDataSource;

  beforeEach(async () => {
    dataSource = await databases.open({ entities: [Ticket, Counter, Animal, Cat] });
  });

  it('hold defaults, even for columns that the statement omits', async () => {
    const tickets = dataSource.getRepository(Ticket);
    const saved = await tickets.save({ code: 'a', title: 'A', level: 'high' });
    expect({ ...saved }).toEqual({ ...(await tickets.findOneByOrFail({ code: 'a' })) });
    expect(saved).toMatchObject({ priority: 3, isOpen: false, level: 'high', score: 7 });

    const few = tickets.create({ code: 'b', title: 'B', priority: 8 });
    const insert = tickets.createQueryBuilder().insert().into(Ticket, ['code', 'title', 'version']);
    await insert.values(few).execute();
    expect(few).toEqual(await tickets.findOneByOrFail({ code: 'b' }));
    expect(few.priority).toBe(3);
  });

  it('have explicit and default values transformed once, and JSON parsed once', async () => {
    const tickets = dataSource.getRepository(Ticket);
    const given = await tickets.save({ code: 'a', title: 'A', level: '<high>', notes: '[1]' });
    const byDefault = await tickets.save({ code: 'b', title: 'B' });
    expect(given).toMatchObject({ level: '<high>', notes: '[1]' });
    expect(byDefault).toMatchObject({ level: 'low', notes: '{}' });
    const { generatedMaps } = await tickets.insert({ code: 'c', title: 'C', level: 'high' });
    expect(generatedMaps).toMatchObject([{ level: 'high', notes: '{}' }]);
  });

  it('are read back without an afterLoad event', async () => {
    const loaded: unknown[] = [];
    dataSource.subscribers.push({ afterLoad: (entity) => void loaded.push(entity) });
    const counters = dataSource.getRepository(Counter);
    const saved = await counters.save({});
    expect([saved.count, loaded]).toEqual([0, []]);
    await counters.find();
    expect(loaded).toEqual([saved]);
  });

  it('get their ids in order, with entities that have no values last', async () => {
    const counters = dataSource.getRepository(Counter);
    const saved = await counters.save([{}, { count: 5 }, { count: 6 }]);
    expect(saved.map(({ id }) => id)).toEqual([3, 1, 2]);
  });

  it('have generated maps with their keys and the given values', async () => {
    const tickets = dataSource.getRepository(Ticket);
    const { generatedMaps, raw } = await tickets.insert({ code: 'a', title: 'A', priority: 5 });
    expect(generatedMaps).toMatchObject([{ code: 'a', priority: 5, isOpen: false, version: 1 }]);
    expect(generatedMaps[0]).not.toHaveProperty('title');
    expect(generatedMaps).toMatchObject([{ score: 7 }]);
    expect(raw).toMatchObject([{ code: 'a', score: 7 }]);
  });

  it('hold the values that an upsert did not change', async () => {
    const tickets = dataSource.getRepository(Ticket);
    await tickets.save({ code: 'a', title: 'A', priority: 5, isOpen: true });
    await tickets.update('a', { title: 'B' });
    const upserted = tickets.create({ code: 'a', title: 'C' });
    await tickets.upsert(upserted, ['code']);
    expect(upserted).toEqual(await tickets.findOneByOrFail({ code: 'a' }));
    expect(upserted).toMatchObject({ title: 'C', priority: 5, isOpen: true });
  });

  it('have no columns of other entities that share their table', async () => {
    expect(await dataSource.getRepository(Animal).save({ name: 'a' })).toEqual({
      id: 1,
      name: 'a',
    });
    expect(await dataSource.getRepository(Cat).save({ name: 'c' })).toEqual({
      id: 2,
      name: 'c',
      lives: 9,
    });
  });
});
