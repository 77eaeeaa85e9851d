/** Contract: a find with a join and a limit selects the ids of its page, and then their rows. */
import { beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './engines.fixture.js';
import { Author, Book, Tag } from './entities.fixture.js';

const IDS = [-1, ...Array.from({ length: 150 }, (_, at) => at + 1), Number.MAX_SAFE_INTEGER];

describe.each(ENGINES)('a page with a join on $name', (engine) => {
  const databases = databasesOn(engine);
  let db: DqliteDataSource;

  beforeAll(async () => {
    db = await databases.open({ entities: [Author, Book, Tag], synchronize: true });
    await db.query("INSERT INTO author (id, name) SELECT value, 'Ann' FROM json_each(?)", [
      JSON.stringify(IDS),
    ]);
  });

  async function page(skip: number, take: number): Promise<number[]> {
    const authors = await db.manager.find(Author, {
      where: { name: 'Ann' },
      relations: { books: true },
      order: { id: 'ASC' },
      skip,
      take,
    });
    return authors.map(({ id }) => id);
  }

  it.each([
    [0, 2],
    [1, 1],
    [1, 100],
    [1, 101],
    [150, 5],
  ])('skips %i rows and takes %i', async (skip, take) => {
    expect(await page(skip, take)).toEqual(IDS.slice(skip, skip + take));
  });

  it('binds the ids, and logs them as TypeORM does', async () => {
    const run = vi.spyOn(db.driver.engine, 'run');
    const log = vi.spyOn(db.logger, 'logQuery');
    onTestFinished(() => void vi.restoreAllMocks());
    await page(1, 2);
    expect(run.mock.lastCall?.slice(0, 2)).toEqual([
      expect.stringContaining('IN (?, ?)'),
      ['Ann', 1, 2],
    ]);
    expect(log.mock.lastCall?.slice(0, 2)).toEqual([expect.stringContaining('IN (1, 2)'), ['Ann']]);
  });
});
