/** Tests a second data source with the same entities. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { BaseEntity, Column, Entity, PrimaryGeneratedColumn } from 'typeorm';
import { SqliteEngine } from '../engine/sqlite/sqlite-engine.js';
import { DqliteDataSource } from './data-source.js';

@Entity()
class Note extends BaseEntity {
  @PrimaryGeneratedColumn() id!: number;
  @Column('text') text!: string;
}

let source: DqliteDataSource;
let other: DqliteDataSource;
beforeEach(async () => {
  source = new DqliteDataSource({
    engine: new SqliteEngine({ file: ':memory:' }),
    entities: [Note],
    entityPrefix: 'my_',
    synchronize: true,
  });
  await source.initialize();
  other = source.onEngine(new SqliteEngine({ file: ':memory:' }));
  await other.initialize();
});
afterEach(async () => {
  await source.destroy();
  await other.destroy();
});

it('uses the entities and options of the first data source on its own database', async () => {
  await other.manager.insert(Note, { text: 'there' });
  await other.transaction((manager) => manager.save(manager.create(Note, { text: 'there, too' })));
  expect(await other.query('SELECT text FROM my_note')).toHaveLength(2);
  expect(await source.manager.count(Note)).toBe(0);
});

it('keeps active records bound to the first data source', async () => {
  await Note.create({ text: 'here' }).save();
  expect([await source.manager.count(Note), await other.manager.count(Note)]).toEqual([1, 0]);
});
