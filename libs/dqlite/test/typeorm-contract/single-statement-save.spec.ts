/** Contract: `save()` skips the transaction if it needs one write, and opens one otherwise. */
import { beforeAll, describe, expect, it } from 'vitest';
import {
  BeforeInsert,
  Column,
  Entity,
  JoinColumn,
  type Logger,
  ManyToOne,
  PrimaryGeneratedColumn,
  type Relation,
} from 'typeorm';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './engines.fixture.js';
import { Audited, Author, Book, Item, Tag } from './entities.fixture.js';

@Entity()
class Person {
  @PrimaryGeneratedColumn()
  id!: number;

  @Column()
  name!: string;

  @ManyToOne(() => Person, { nullable: true })
  @JoinColumn()
  boss?: Relation<Person> | null;
}

@Entity()
class Listening {
  @PrimaryGeneratedColumn()
  id!: number;

  @Column()
  name!: string;

  @BeforeInsert()
  complete(): void {
    this.name = 'set';
  }
}

const statements: string[] = [];
const ignore = (): undefined => undefined;
const logger: Logger = {
  logQuery: (sql) => void statements.push(sql.split(' ')[0] ?? ''),
  logQueryError: ignore,
  logQuerySlow: ignore,
  logSchemaBuild: ignore,
  logMigration: ignore,
  log: ignore,
};

describe.each(ENGINES)('on $name', (engine) => {
  const databases = databasesOn(engine);
  let source: DqliteDataSource;
  beforeAll(async () => {
    const entities = [Audited, Author, Book, Item, Listening, Person, Tag];
    source = await databases.open({ entities, logger });
  });

  /** The statements that `work` sends. */
  const sent = async (work: () => Promise<unknown>): Promise<string[]> => {
    statements.length = 0;
    await work();
    return [...statements];
  };

  it('one entity needs no BEGIN, and is complete afterwards', async () => {
    const items = source.getRepository(Item);
    const item = items.create({ name: 'one' });
    expect(await sent(() => items.save(item))).toEqual(['INSERT', 'SELECT']);
    expect(await items.findOneBy({ name: 'one' })).toEqual(item);

    const audited = source.manager.create(Audited, { note: 'first' });
    expect(await sent(() => source.manager.save(audited))).toEqual(['INSERT', 'SELECT']);
    audited.note = 'second';
    expect(await sent(() => source.manager.save(audited))).toEqual(['SELECT', 'UPDATE', 'SELECT']);
    expect(audited.version).toBe(2);
    expect(await source.manager.findOneBy(Audited, { id: audited.id })).toEqual(audited);
  });

  it('a reference to another entity is a column', async () => {
    const people = source.getRepository(Person);
    const boss = await people.save({ name: 'boss' });

    expect(await sent(() => people.save({ name: 'other', boss }))).toEqual(['INSERT']);
    expect(await people.count({ where: { boss: { id: boss.id } } })).toBe(1);
  });

  it.each<[string, () => Promise<unknown>]>([
    ['several entities', () => source.getRepository(Item).save([{ name: 'a' }, { name: 'b' }])],
    [
      'an entity with cascades',
      () => source.getRepository(Author).save({ name: 'a', books: [{ title: 'b', tags: [] }] }),
    ],
    [
      'an entity that refers to itself',
      () => {
        const person = source.manager.create(Person, { name: 'own boss' });
        person.boss = person;
        return source.manager.save(person);
      },
    ],
    [
      'an entity with a listener',
      () => source.manager.save(source.manager.create(Listening, { name: '' })),
    ],
    [
      'an explicit transaction option',
      () => source.getRepository(Item).save({ name: 'c' }, { transaction: true }),
    ],
  ])('%s: in a transaction', async (_, work) => {
    const all = await sent(work);

    expect([all[0], all.at(-1)]).toEqual(['BEGIN', 'COMMIT']);
  });

  it('joins an open transaction', async () => {
    const failure = new Error('no');
    const work = source.transaction(async (manager) => {
      await manager.save(Item, { name: 'undone' });
      await source.getRepository(Item).save({ name: 'undone too' });
      throw failure;
    });

    await expect(work).rejects.toBe(failure);
    expect(await source.getRepository(Item).countBy({ name: 'undone' })).toBe(0);
    expect(await source.getRepository(Item).countBy({ name: 'undone too' })).toBe(0);
  });
});
