/** Contract: a cached find has the results, errors, statements and calls of the application's code of TypeORM's path. */
import * as fc from 'fast-check';
import {
  type EntityManager,
  EntitySchema,
  In,
  type ObjectLiteral,
  SelectQueryBuilder,
} from 'typeorm';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { RecordedFind } from '../../src/typeorm/compat/finds/recorded-find.js';
import { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { casesOf } from '../fuzz/cases.fixture.js';
import { databasesOn, ENGINES } from './engines.fixture.js';
import {
  ApplicationCode,
  argumentOf,
  SERIES,
  VARIANTS,
  variedEntities,
} from './find-cache.fixture.js';
import { fill, MODELS } from './find-one.fixture.js';

const SERIES_PER_MODEL = 15;

function spyOn(target: object, method: string) {
  const spy = vi.spyOn(target as Record<string, () => unknown>, method);
  onTestFinished(() => spy.mockRestore());
  return spy;
}

/** A wrapper of `createQueryBuilder()` turns the cache off. */
async function withoutCache<T>(db: DqliteDataSource, work: () => Promise<T>): Promise<T> {
  const { createQueryBuilder } = DqliteDataSource.prototype;
  db.createQueryBuilder = (...args) => createQueryBuilder.apply(db, args);
  try {
    return await work();
  } finally {
    Reflect.deleteProperty(db, 'createQueryBuilder');
  }
}

/** Compares everything that the application can observe. */
async function expectSame(
  db: DqliteDataSource,
  code: ApplicationCode,
  work: () => Promise<unknown>,
  input: unknown,
) {
  const observe = async () => {
    const calls = (code.calls = []);
    const outcome = await work().then(
      (result) => ({ result, json: fc.stringify(result) }),
      ({ name, message, query, parameters }) => ({ name, message, query, parameters }),
    );
    return { ...outcome, calls: fc.stringify(calls) };
  };
  const expected = await withoutCache(db, observe);
  expect(await observe(), fc.stringify(input)).toStrictEqual(expected);
  return expected;
}

class Author {}
class Writer extends Author {}
const id = { type: 'integer', primary: true } as const;
const ENTITIES = [
  new EntitySchema<ObjectLiteral>({
    name: 'Author',
    target: Author,
    inheritance: { pattern: 'STI', column: { name: 'kind', type: 'text' } },
    columns: { id, name: { type: 'text' } },
  }),
  new EntitySchema<ObjectLiteral>({
    name: 'Writer',
    target: Writer,
    type: 'entity-child',
    columns: {},
  }),
  new EntitySchema<ObjectLiteral>({
    name: 'Book',
    columns: { id, price: { type: 'decimal', precision: 5, scale: 2 } },
    embeddeds: {
      shelf: { schema: new EntitySchema({ name: 'Shelf', columns: { row: { type: 'integer' } } }) },
    },
    relations: {
      author: { type: 'many-to-one', target: 'Author' },
      editor: { type: 'many-to-one', target: 'Author', lazy: true },
      readers: { type: 'many-to-many', target: 'Author', joinTable: true },
    },
  }),
];

describe.each(ENGINES)('the cache for finds on $name', (engine) => {
  const databases = databasesOn(engine);

  async function library(options = {}): Promise<DqliteDataSource> {
    const db = await databases.open({ entities: ENTITIES, ...options });
    await db.manager.insert(Author, { id: 1, name: 'a' });
    await db.manager.insert(Writer, { id: 2, name: 'b' });
    await db.manager.save(
      'Book',
      [1, 2].map((n) => ({
        id: n,
        price: n,
        shelf: { row: n },
        author: { id: n },
        readers: [{ id: 1 }, { id: n }].slice(2 - n),
      })),
    );
    return db;
  }

  it("equals TypeORM's path for generated entities, options and values", async () => {
    const counts = { all: 0, found: 0, failed: 0 };
    const [hydrated, recorded] = [
      spyOn(RecordedFind.prototype, 'hydrate'),
      spyOn(RecordedFind, 'of'),
    ];
    const several = <T>(item: fc.Arbitrary<T>) =>
      fc.array(item, { minLength: SERIES_PER_MODEL, maxLength: SERIES_PER_MODEL });
    const property = fc.property(
      MODELS,
      VARIANTS,
      several(SERIES),
      async (model, variant, allSeries) => {
        const code = new ApplicationCode();
        const entities = variedEntities(model, { ...variant, transformer: 'none' }, code);
        const database = databases.fresh();
        const writer = await databases.open({ entities, database });
        await fill(writer, model);
        await writer.destroy();
        const db = await databases.open({
          ...variant.settings,
          entities: variedEntities(model, variant, code),
          database,
          synchronize: false,
        });
        db.logger.logQuery = (sql, parameters) => code.call('log', sql, parameters);
        if (variant.hasSubscriber) {
          db.subscribers.push({
            beforeQuery: ({ query }) => void code.call('beforeQuery', query),
            afterLoad: async (entity, event) =>
              void (entity.loaded = code.call(event?.metadata.name)),
          });
        }

        for (const series of allSeries) {
          for (const call of series.pages.keys()) {
            const find = (manager: EntityManager) =>
              manager[series.method]('E0', argumentOf(series, call, code));
            const work = () =>
              series.context === 'none' ? find(db.manager) : db[series.context](find);
            const outcome = await expectSame(db, code, work, { series, call });
            counts.all += 1;
            if ('name' in outcome) counts.failed += 1;
            else if (outcome.json.includes('{')) counts.found += 1;
          }
        }
        await db.destroy();
      },
    );

    await fc.assert(property, { ...casesOf(0.1), endOnFailure: true });

    expect(counts.found).toBeGreaterThan(counts.all / 5);
    expect(counts.failed).toBeGreaterThan(counts.all / 20);
    expect(hydrated.mock.calls.length).toBeGreaterThan(counts.all / 3);
    expect(recorded.mock.calls.length).toBeLessThan(hydrated.mock.calls.length);
  });

  describe.each([{}, { portedFrom: 'postgres' }, { portedFrom: 'mysql' }])(
    'with %o',
    (settings) => {
      const calls: Record<string, (manager: EntityManager, n: number) => Promise<unknown>> = {
        'a child entity': (it, n) => it.findBy(Writer, { id: n }),
        'a parent entity': (it, n) => it.findOneBy(Author, { id: n }),
        'an embedded column': (it, n) => it.findBy('Book', { shelf: { row: n } }),
        'a converted column': (it, n) => it.findBy('Book', { price: In([`${n}.00`]) }),
        'a many-to-many relation': (it, n) =>
          it.find('Book', { where: { id: n }, relations: { readers: true } }),
        'relation ids': (it, n) => it.find('Book', { where: { id: n }, loadRelationIds: true }),
        'a lock': (it, n) =>
          it.transaction((inner) =>
            inner.findOne(Author, { where: { id: n }, lock: { mode: 'pessimistic_write' } }),
          ),
        'save()': (it, n) => it.save('Book', { id: n, author: { id: n } }),
      };

      it('builds the SQL of each shape once', async () => {
        const db = await library(settings);
        const code = new ApplicationCode();
        db.logger.logQuery = (sql, parameters) => code.call(sql, parameters);
        const recorded = spyOn(RecordedFind, 'of');
        const hydrated = spyOn(RecordedFind.prototype, 'hydrate');

        for (const [name, call] of Object.entries(calls)) {
          for (const n of [1, 2]) await expectSame(db, code, () => call(db.manager, n), name);
          expect([
            name,
            recorded.mock.calls.splice(0).length,
            hydrated.mock.calls.splice(0).length,
          ]).toEqual([name, 1, 2]);
        }
      });
    },
  );

  it('does not depend on options that the caller changes later', async () => {
    const db = await library();
    const options = { where: { id: 1 }, select: { id: true, price: true } };
    const first = db.manager.findOne('Book', options);
    options.select.price = false;

    expect(await first).toHaveProperty('price');
    expect(await db.manager.findOne('Book', options)).not.toHaveProperty('price');
  });

  it('tells apart conditions that differ only in their joins', async () => {
    const db = await library();
    const code = new ApplicationCode();
    db.logger.logQuery = (sql) => code.call(sql);

    for (const where of [{}, { author: true }, { readers: true }]) {
      const outcome = await expectSame(db, code, () => db.manager.findBy('Book', where), where);
      expect(outcome).toHaveProperty('result');
    }
  });

  it('fails as TypeORM does for a value that refers to itself', async () => {
    const db = await library();
    const name: ObjectLiteral = {};
    name.self = name;

    const find = () => db.manager.findBy(Author, { name });
    expect(await expectSame(db, new ApplicationCode(), find, name)).toMatchObject({
      name: 'TypeError',
    });
  });

  it('loads a lazy relation with the runner of its own find', async () => {
    const db = await library();
    await db.manager.update('Book', 1, { editor: { id: 2 } });
    await db.transaction((manager) => manager.findOneBy('Book', { id: 1 }));

    const book = await db.manager.findOneByOrFail<ObjectLiteral>('Book', { id: 1 });

    expect(await book.editor).toBeInstanceOf(Writer);
  });

  it('keeps a condition that was added before the find options', async () => {
    const db = await library();
    const builder = () => db.createQueryBuilder(Author, 'a');
    await builder().setFindOptions({}).getMany();

    expect(await builder().where('a.id = 2').setFindOptions({}).getMany()).toHaveLength(1);
  });

  it.each(['getQuery', 'getMany', 'executeEntitiesAndRawResults'])(
    "does not bypass a library's wrapper of %s()",
    async (name) => {
      const db = await library();
      await db.manager.find(Author);
      const original = SelectQueryBuilder.prototype[name];
      spyOn(SelectQueryBuilder.prototype, name).mockImplementation(function (...args) {
        return original.apply(this.andWhere('id = 2'), args);
      });

      expect(await db.manager.find(Author)).toHaveLength(1);
    },
  );

  it('does not bypass a wrapper on one builder', async () => {
    const db = await library();
    await db.manager.find(Author);
    const builder = db.createQueryBuilder(Author, 'Author').setFindOptions({});
    const { getRawAndEntities } = builder;
    builder.getRawAndEntities = () => getRawAndEntities.call(builder.andWhere('id = 2'));

    expect(await builder.getMany()).toHaveLength(1);
  });

  it("does not keep the result of a library's wrapper of a clause", async () => {
    const db = await library();
    const order = spyOn(SelectQueryBuilder.prototype, 'createOrderByExpression');
    const firstId = async (direction) => {
      order.mockReturnValue(` ORDER BY id ${direction}`);
      return (await db.manager.find(Author))[0].id;
    };

    expect(await firstId('ASC')).toBeLessThan(await firstId('DESC'));
  });

  it('leaves a builder usable under another prototype', async () => {
    class Custom extends SelectQueryBuilder {}
    const db = await library();
    const builder = () => db.createQueryBuilder(Author, 'a');
    const customs = [
      Object.setPrototypeOf(builder(), Custom.prototype).where({ id: 2 }),
      Object.setPrototypeOf(builder().setFindOptions({ where: { id: 2 } }), Custom.prototype),
      Object.setPrototypeOf(builder().clone(), Custom.prototype).where({ id: 2 }),
      Object.assign(new Custom(db), builder()).where({ id: 2 }),
    ];

    for (const custom of customs) expect(await custom.getMany()).toMatchObject([{ id: 2 }]);
  });

  it('follows a column that is no longer selected', async () => {
    const db = await library();
    await db.manager.find(Author);

    db.getMetadata(Author).findColumnWithPropertyName('name').isSelect = false;

    expect((await db.manager.find(Author))[0].name).toBeUndefined();
  });

  it('has the condition of findOne() with a join only once', async () => {
    const db = await library();
    const builder = db.createQueryBuilder('Book', 'b').leftJoinAndSelect('b.author', 'a');
    const deep = `b.id${' + 0'.repeat(600)} = 1`;

    expect(await builder.where(deep).take(1).getOne()).toMatchObject({ id: 1 });
  });

  it('follows a change of the table of a joined entity', async () => {
    const db = await library();
    const find = () =>
      db.manager.findOne('Book', { where: { id: 1 }, relations: { author: true } });
    await find();
    await db.query("CREATE TABLE other AS SELECT id, 'other' AS name, kind FROM author");

    db.getMetadata(Author).tablePath = 'other';

    expect(await find()).toMatchObject({ author: { name: 'other' } });
  });

  it('follows metadata that is built again', async () => {
    const database = databases.fresh();
    const entity = (columns) =>
      new EntitySchema<ObjectLiteral>({ name: 'Note', columns: { id, ...columns } });
    const db = new DqliteDataSource({
      engine: () => databases.engine(database),
      entities: [entity({})],
      synchronize: true,
    });
    onTestFinished(() => db.destroy());
    await db.initialize();
    await db.manager.insert('Note', { id: 1 });
    await db.manager.find('Note');
    await db.destroy();

    await db
      .setOptions({ entities: [entity({ size: { type: 'integer', default: 3 } })] })
      .initialize();

    expect(await db.manager.find('Note')).toEqual([{ id: 1, size: 3 }]);
  });

  it('leaves the result cache in use', async () => {
    const db = await library({ cache: { alwaysEnabled: true, duration: 60_000 } });
    await db.manager.find(Author);
    await db.manager.insert(Author, { id: 3, name: 'c' });

    expect(await db.manager.find(Author)).toHaveLength(2);
  });

  it('evicts the oldest of many finds', async () => {
    const db = await library();
    const recorded = spyOn(RecordedFind, 'of');

    await Promise.all([...Array(1001).keys(), 0].map((take) => db.manager.find(Author, { take })));

    expect(recorded).toHaveBeenCalledTimes(1002);
  });
});
