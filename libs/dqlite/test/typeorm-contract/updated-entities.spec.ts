/** Contract: after an UPDATE, results and entities match those of TypeORM's driver, which uses a second statement. */
import 'reflect-metadata';
import {
  Column,
  DeleteDateColumn,
  Entity,
  PrimaryColumn,
  type Repository,
  UpdateDateColumn,
  VersionColumn,
} from 'typeorm';
import { beforeEach, describe, expect, it } from 'vitest';
import { databasesOn, ENGINES } from './engines.fixture.js';

/** A date as libraries wrap it. */
class Moment {
  constructor(readonly date: Date) {}
}

const moment = {
  to: (value?: Moment) => value?.date,
  from: (date: Date) => new Moment(date),
};

@Entity()
class Page {
  @PrimaryColumn()
  path!: string;

  @Column()
  text!: string;

  @Column({ nullable: true, insert: false, update: false, asExpression: 'length("text")' })
  size!: number;

  @UpdateDateColumn({ transformer: moment })
  changed!: Moment;

  @DeleteDateColumn()
  deleted!: Date | null;

  @VersionColumn()
  version!: number;
}

describe.each(ENGINES)('updated entities on $name', (engine) => {
  const databases = databasesOn(engine);
  let pages: Repository<Page>;
  let a: Page;
  let b: Page;

  beforeEach(async () => {
    const dataSource = await databases.open({ entities: [Page] });
    pages = dataSource.getRepository(Page);
    a = await pages.save(pages.create({ path: 'a', text: 'A' }));
    b = await pages.save(pages.create({ path: 'b', text: 'B' }));
  });

  it('have the values of their own rows, in whatever order they are given', async () => {
    await pages.update('b', { text: 'changed' });

    const update = pages.createQueryBuilder().update().set({ text: 'both' });
    const { generatedMaps } = await update.whereEntity([b, a]).execute();

    expect(generatedMaps).toMatchObject([
      { path: 'b', version: 3 },
      { path: 'a', version: 2 },
    ]);
    expect([a.version, b.version]).toEqual([2, 3]);
    expect([a.size, b.size]).toEqual([4, 4]);
  });

  it('leave no rows in a result without returning()', async () => {
    const builder = () => pages.createQueryBuilder();
    const updated = await builder().update().set({ text: 'x' }).whereEntity(a).execute();
    const deleted = await builder().softDelete().whereEntity(a).execute();
    const restored = await builder().restore().whereEntity(a).execute();

    expect([updated, deleted, restored]).toMatchObject([
      { raw: [], affected: 1, generatedMaps: [{ path: 'a', version: 2 }] },
      { raw: [], affected: 1, generatedMaps: [{ version: 3, deleted: expect.any(Date) }] },
      { raw: [], affected: 1, generatedMaps: [{ version: 4, deleted: null }] },
    ]);
  });

  it('have their transformers applied only once', async () => {
    await pages.save({ ...a, text: 'x' });
    a.text = 'y';
    expect((await pages.save(a)).changed.date).toBeInstanceOf(Date);
    expect((await pages.softRemove(a)).changed.date).toBeInstanceOf(Date);
    expect((await pages.recover(a)).changed.date).toBeInstanceOf(Date);
    expect(a).toEqual(await pages.findOneByOrFail({ path: 'a' }));
  });
});
