/** Contract: a write whose shape is cached has the statements, results and effects of one whose shape is not. */
import { createRequire } from 'node:module';
import * as fc from 'fast-check';
import { EntitySchema, In, IsNull, MoreThan, Not, type ObjectLiteral, Raw } from 'typeorm';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { casesOf } from '../fuzz/cases.fixture.js';
import { comparable } from './batch-builders.fixture.js';
import { databasesOn, ENGINES } from './engines.fixture.js';
import { entitiesOf, fill, MODELS } from './find-one.fixture.js';

const SHAPES_PER_MODEL = 15;

/** The calls of the application's code, and the statements, in their order. */
const calls: unknown[] = [];
const traced = <T>(name: string, value: T): T => {
  calls.push([name, value]);
  return value;
};

const transformer = {
  from: (value: unknown) => value,
  to(value: unknown) {
    if (traced('transformer', value) === 'invalid') throw new Error('The transformer has failed');
    return value === 'computed' ? () => 'upper(label)' : value;
  },
};

const Place = new EntitySchema<ObjectLiteral>({
  name: 'Place',
  columns: { city: { type: 'text', nullable: true, transformer } },
});

/** Adds the columns that only writes treat specially, and `Swapped`, which has other properties for the table of `E0`. */
function withWrittenColumns(entities: EntitySchema[]): EntitySchema[] {
  const extended = entities.map(({ options }) => ({
    ...options,
    columns: {
      ...options.columns,
      note: { type: 'text', nullable: true, transformer },
      token: { type: 'uuid', generated: 'uuid' },
      version: { type: 'integer', version: true },
      updated: { type: 'datetime', updateDate: true },
    },
    embeddeds: { place: { schema: Place } },
  }));
  const { columns } = extended[0];
  const swapped = {
    name: 'Swapped',
    tableName: 'e0',
    synchronize: false,
    columns: {
      ...columns,
      label: { ...columns.note, name: 'note' },
      note: { ...columns.label, name: 'title' },
    },
  };
  return [...extended, swapped].map((options) => new EntitySchema(options));
}

const sql = (text: string) => () => traced('function', text);
const number = fc.constantFrom(1, 2, -0.5, 1e21, Number.NaN, null, undefined, sql('copy + 1'));
const text = fc.constantFrom('a', 'label', ':rank', 'computed', 'invalid', null, undefined);
const optional = <T>(value: fc.Arbitrary<T>) =>
  fc.oneof({ arbitrary: fc.constant(undefined), weight: 4 }, value);

const WRITES = fc.record({
  target: fc.constantFrom('E0', 'E0', 'E0', 'Swapped', 'Swapped', 'E1'),
  row: fc.nat(5),
  values: fc.record({
    rank: number,
    label: optional(text),
    note: optional(text),
    version: optional(number),
    place: optional(fc.record({ city: text })),
    next: optional(fc.constantFrom(null, { id: 1, part: 'a', rank: 1 })),
  }),
  where: fc.constantFrom(
    ...[1, 2, null, undefined, MoreThan(1), Not(IsNull()), In([1]), In([1, 2])].map((rank) => ({
      rank,
    })),
    { note: 'a' },
    { missing: 1 },
    { label: Raw((column) => `${column} = :text`, { text: 'a' }) },
    [{ rank: 1 }, { label: 'B' }],
  ),
  method: fc.constantFrom(
    ...(['insert', 'upsert', 'update', 'increment', 'save', 'softDelete', 'delete'] as const),
    ...(['condition', 'second alias', 'no escaping', 'batch', 'optimistic'] as const),
  ),
});
type Write = typeof WRITES extends fc.Arbitrary<infer T> ? T : never;

/** A write, and two that are likely to have its SQL: one with other values, and one for another entity. */
const SIMILAR_WRITES = fc.tuple(WRITES, WRITES).map(([write, { row, values, target }]) => [
  write,
  {
    ...write,
    row,
    values: {
      ...write.values,
      rank: values.rank,
      ...(write.values.note && { note: values.note }),
    },
  },
  { ...write, target },
]);

async function run(db: DqliteDataSource, { target, row, values, where, method }: Write) {
  const repository = db.getRepository<ObjectLiteral>(target);
  const keys = repository.metadata.primaryColumns.map(({ propertyName }) => propertyName);
  const stored = (await repository.find({ withDeleted: true, loadEagerRelations: false }))[row];
  const id = { id: 9, part: 'z', ...(stored && repository.metadata.getEntityIdMap(stored)) };
  const entity = { hidden: 0, copy: 0, ...id, ...values, place: { ...values.place } };
  const update = (builder = db.createQueryBuilder()) =>
    builder.update(target).set({ rank: values.rank }).where('label = :text', { text: 'a' });
  switch (method) {
    case 'insert':
      return [await repository.insert({ ...entity, id: 10 + row }), entity];
    case 'upsert':
      return [await repository.upsert(entity, keys), entity];
    case 'update':
      return repository.update(where, values);
    case 'increment':
      return repository.increment(where, 'rank', row % 2);
    case 'save':
      return repository.save(entity);
    case 'softDelete':
    case 'delete':
      return repository[method](where);
    case 'condition':
      return update().execute();
    case 'second alias':
      return update(db.createQueryBuilder(row % 2 ? 'E0' : 'Swapped', 'other')).execute();
    case 'no escaping':
      return update().disableEscaping().execute();
    case 'batch':
      return db.batch([update().returning(['rank']), update().set(values)]);
    default:
      return db.optimisticTransaction((_, writes) => writes.add(update().where(where)));
  }
}

async function outcomeOf(db: DqliteDataSource, write: Write) {
  calls.length = 0;
  const outcome = await run(db, write).then(
    (result) => ({ result }),
    ({ name, message }) => ({ name, message: message.replace(/\S+\.sqlite/, 'a file') }),
  );
  const rows = [await db.query('SELECT * FROM e0'), await db.query('SELECT * FROM e1')];
  return comparable({ ...outcome, calls, rows });
}

/** Only the replacement of property names calls this helper. A spy on the builder would turn the cache off. */
function spyOnReplacements() {
  const helper = createRequire(import.meta.url)('typeorm/util/escapeRegExp.js');
  const spy = vi.spyOn(helper, 'escapeRegExp');
  onTestFinished(() => spy.mockRestore());
  return spy;
}

const [embedded] = ENGINES;

describe('the cached SQL of writes', () => {
  const databases = databasesOn(embedded);

  it('equals the uncached SQL for generated entities, options and values', async () => {
    const counts = { all: 0, failed: 0, cached: 0 };
    const replace = spyOnReplacements();
    const replaced = () => {
      const count = replace.mock.calls.length;
      replace.mockClear();
      return count;
    };
    const writes = fc.array(SIMILAR_WRITES, {
      minLength: SHAPES_PER_MODEL,
      maxLength: SHAPES_PER_MODEL,
    });
    const portedFrom = fc.constantFrom(undefined, undefined, 'postgres', 'mysql');
    const property = fc.property(MODELS, portedFrom, writes, async (model, from, all) => {
      const open = async () => {
        const entities = withWrittenColumns(entitiesOf(model));
        const db = await databases.open({ entities, portedFrom: from });
        await fill(db, model);
        db.logger.logQuery = (...[query, parameters]) => traced(query, parameters);
        if (model[0].isEager) db.subscribers.push({ beforeUpdate: () => traced('subscriber', 1) });
        return db;
      };
      const [cached, uncached] = [await open(), await open()];
      for (const write of all.flat()) {
        // The caches belong to this array, which TypeORM replaces when it rebuilds the metadata.
        Object.assign(uncached, { entityMetadatas: [...uncached.entityMetadatas] });
        replaced();
        const expected = await outcomeOf(uncached, write);
        const needed = replaced();
        expect(await outcomeOf(cached, write), fc.stringify(write)).toEqual(expected);
        counts.all += 1;
        if (expected.name) counts.failed += 1;
        if (replaced() < needed) counts.cached += 1;
      }
      await Promise.all([cached.destroy(), uncached.destroy()]);
    });

    await fc.assert(property, { ...casesOf(0.08), endOnFailure: true });

    expect(counts.cached).toBeGreaterThan(counts.all / 5);
    expect(counts.failed).toBeGreaterThan(0);
    expect(counts.failed).toBeLessThan(counts.all * 0.6);
  });

  it('forgets old shapes', async () => {
    const db = await databases.open({ entities: [Item] });
    const replace = spyOnReplacements();
    const build = (n: number) =>
      db
        .createQueryBuilder()
        .update(Item, { id: () => `${n}`.padEnd(50_000, '0') })
        .getQuery();

    for (const n of [1, 1, 1]) build(n);
    expect(replace).toHaveBeenCalledTimes(1);
    for (let n = 11; n < 20; n += 1) [n, n + 10].forEach(build);
    replace.mockClear();
    build(1);

    expect(replace).toHaveBeenCalledTimes(1);
  });
});

const Item = new EntitySchema<ObjectLiteral>({
  name: 'Item',
  columns: { id: { type: 'integer', primary: true } },
});
