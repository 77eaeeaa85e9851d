/** Contract: `findOne()` with to-one joins sends one query, and has the results and errors of TypeORM's two queries. */
import * as fc from 'fast-check';
import { Between, EntitySchema, MoreThan, type ObjectLiteral, SelectQueryBuilder } from 'typeorm';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { casesOf } from '../fuzz/cases.fixture.js';
import { databasesOn, ENGINES } from './engines.fixture.js';
import { CHANGES, entitiesOf, fill, type Find, FINDS, MODELS } from './find-one.fixture.js';

const FINDS_PER_MODEL = 40;

/** A subclass takes TypeORM's path. */
class TwoQueries extends SelectQueryBuilder<ObjectLiteral> {}

async function outcomeOf(
  builder: SelectQueryBuilder<ObjectLiteral>,
  { options, change, method }: Find,
) {
  try {
    builder.select('E0').from('E0', 'E0').setFindOptions(options);
    if (change) CHANGES[change](builder);
    // The SQL afterward shows that the find has left the builder unchanged.
    return { result: await builder[method](), sql: builder.getQuery() };
  } catch ({ name, message }) {
    return { name, message };
  }
}

/** Returns a function that tells whether TypeORM has selected the keys of a page since the previous call. */
function watchPages(db: DqliteDataSource): () => boolean {
  const log = vi.spyOn(db.logger, 'logQuery');
  onTestFinished(() => log.mockRestore());
  return () => log.mock.calls.splice(0).some(([sql]) => sql.includes('"distinctAlias"'));
}

const Shop = new EntitySchema<ObjectLiteral>({
  name: 'Shop',
  columns: { id: { type: 'integer', primary: true } },
});
const Sale = new EntitySchema<ObjectLiteral>({
  name: 'Sale',
  columns: { id: { type: 'integer', primary: true } },
  relations: { shop: { type: 'many-to-one', target: 'Shop' } },
});
const Receipt = new EntitySchema<ObjectLiteral>({
  name: 'Receipt',
  columns: { id: { type: 'integer', primary: true }, lines: { type: 'jsonb', nullable: true } },
  relations: { shop: { type: 'many-to-one', target: 'Shop' } },
});
const ShopTwice = new EntitySchema<ObjectLiteral>({
  name: 'ShopTwice',
  type: 'view',
  expression: 'SELECT id FROM shop UNION ALL SELECT id FROM shop',
  columns: { id: { type: 'integer', primary: true } },
});
const Visit = new EntitySchema<ObjectLiteral>({
  name: 'Visit',
  columns: { id: { type: 'integer', primary: true } },
  relations: {
    shop: { type: 'many-to-one', target: 'ShopTwice', createForeignKeyConstraints: false },
  },
});
const Report = new EntitySchema<ObjectLiteral>({
  name: 'Report',
  columns: {
    id: { type: 'integer', primary: true },
    at: { type: 'integer' },
    body: { type: 'text' },
  },
  relations: { shop: { type: 'many-to-one', target: 'Shop' } },
});

describe.each(ENGINES)('findOne() with a join on $name', (engine) => {
  const databases = databasesOn(engine);

  it('equals TypeORM for generated entities, rows and options', async () => {
    const counts = { all: 0, found: 0, missing: 0, failed: 0, paginated: 0 };
    const finds = fc.array(FINDS, { minLength: FINDS_PER_MODEL, maxLength: FINDS_PER_MODEL });
    const property = fc.property(MODELS, finds, async (model, generated) => {
      const db = await databases.open({ entities: entitiesOf(model) });
      await fill(db, model);
      const hasPaginated = watchPages(db);
      for (const find of generated) {
        const expected = await outcomeOf(new TwoQueries(db), find);
        const needsTwoQueries = hasPaginated();
        const actual = await outcomeOf(db.createQueryBuilder(), find);
        expect(actual, fc.stringify(find)).toStrictEqual(expected);
        counts.all += 1;
        if (hasPaginated()) counts.paginated += 1;
        else if (needsTwoQueries && actual.name === 'QueryFailedError') counts.failed += 1;
        else if (needsTwoQueries) counts[actual.result ? 'found' : 'missing'] += 1;
      }
      await db.destroy();
    });

    await fc.assert(property, { ...casesOf(0.4), endOnFailure: true });

    expect(counts.found).toBeGreaterThan(counts.all / 8);
    expect(counts.paginated).toBeGreaterThan(counts.all / 10);
    expect(counts.missing).toBeGreaterThan(0);
    expect(counts.failed).toBeGreaterThan(0);
  });

  it.each([
    ['one query for a many-to-one relation', 1, Sale, {}, {}],
    [
      'one query with a lock',
      1,
      Sale,
      {},
      { transaction: true, lock: { mode: 'pessimistic_write' } },
    ],
    ['one query if the find does not use the cache', 1, Sale, { cache: true }, {}],
    ['two queries if the find uses the cache', 2, Sale, { cache: true }, { cache: true }],
    ['two queries if all finds use the cache', 2, Sale, { cache: { alwaysEnabled: true } }, {}],
    ['two queries with portedFrom', 2, Sale, { portedFrom: 'postgres' }, {}],
    ['two queries for a column that SQL computes', 2, Receipt, {}, {}],
    ['two queries for a relation to a view', 2, Visit, {}, {}],
  ] as const)('sends %s', async (_, count, entity, settings, options) => {
    const db = await databases.open({
      entities: [Shop, Sale, Receipt, ShopTwice, Visit],
      ...settings,
    });
    const sale = { id: 2, shop: { id: 1 } };
    await db.manager.insert(Shop, sale.shop);
    await db.manager.insert(entity, sale);
    const log = vi.spyOn(db.logger, 'logQuery');

    const find = { where: { id: 2 }, relations: { shop: true }, ...options };
    expect(await db.manager.findOne(entity, find)).toMatchObject(sale);

    expect(log.mock.calls.filter(([sql]) => /^SELECT.* JOIN /.test(sql))).toHaveLength(count);
  });

  it.each([
    ['an order', { where: {}, order: { at: 'ASC' } }, 3],
    ['a range of keys', { where: { id: MoreThan(0) }, order: { at: 'ASC' } }, 3],
    ['an index that has the keys in reverse', { where: { at: Between(-3, -1) } }, 1],
  ] as const)('reads only the key and the order of other rows for %s', async (_, options, id) => {
    const db = await databases.open({ entities: [Shop, Report], synchronize: false });
    await db.query('CREATE TABLE shop (id INTEGER PRIMARY KEY)');
    await db.query('CREATE TABLE stored (id INTEGER PRIMARY KEY, at, shopId)');
    await db.query('INSERT INTO stored (id, at) VALUES (1, -1), (2, -2), (3, -3)');
    if (!('order' in options)) await db.query('CREATE INDEX stored_at ON stored (at)');
    // The body of every other row is malformed JSON, so reading it fails.
    await db.query(
      `CREATE VIEW report AS SELECT *, json(iif(id = ${id}, '{}', '{')) AS body FROM stored`,
    );

    const report = await db.manager.findOne(Report, { ...options, relations: { shop: true } });

    expect(report).toEqual({ id, at: -id, body: '{}', shop: null });
  });

  it('fails as TypeORM does if a condition ends in a comment', async () => {
    const db = await databases.open({ entities: [Shop, Sale] });
    const builder = db.createQueryBuilder(Sale, 'sale').leftJoinAndSelect('sale.shop', 'shop');

    const find = builder.where('sale.id > 0 -- any').take(1).getMany();

    await expect(find).rejects.toMatchObject({ name: 'QueryFailedError' });
  });
});
