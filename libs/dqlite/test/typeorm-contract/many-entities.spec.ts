/** Contract: a call with many entities finds the stored row of each as TypeORM does, without comparing all pairs. */
import { DataSource, EntitySchema, type ObjectLiteral, SelectQueryBuilder } from 'typeorm';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { databasesOn, ENGINES } from './engines.fixture.js';

const COUNT = 150;

/** A key whose own method ignores the case. */
class Code {
  constructor(readonly text: string) {}

  equals(other: Code): boolean {
    return this.text.toLowerCase() === other.text.toLowerCase();
  }
}
const transformer = { to: (it: Code) => it.text.toLowerCase(), from: (it: string) => new Code(it) };

/** The columns of each kind of key, and their values in entity `n`. Some values differ from those that are loaded. */
const KEYS = {
  'an integer': [{ id: { type: 'integer' } }, (n) => ({ id: n % 7 ? n : `${n}` })],
  'a text': [{ code: { type: 'text' } }, (n) => ({ code: `c${n}` })],
  'two columns': [
    { b: { type: 'text' }, a: { type: 'integer' } },
    (n) => ({ a: n % 10, b: `${Math.floor(n / 10)}` }),
  ],
  'a time': [{ at: { type: 'datetime' } }, (n) => ({ at: new Date(n * 400) })],
  'a blob': [{ id: { type: 'blob' } }, (n) => ({ id: Buffer.from([n]) })],
  'an object': [{ id: { type: 'text', transformer } }, (n) => ({ id: new Code(`C${n}`) })],
};

function entityOf(keys: object): EntitySchema<ObjectLiteral> {
  const primary = Object.entries(keys).map(([name, it]) => [name, { ...it, primary: true }]);
  return new EntitySchema<ObjectLiteral>({
    name: 'item',
    columns: {
      ...Object.fromEntries(primary),
      n: { type: 'integer' },
      deleted: { type: 'datetime', deleteDate: true, nullable: true },
    },
  });
}

describe.each(ENGINES)('many entities on $name', (engine) => {
  const databases = databasesOn(engine);

  it.each(Object.keys(KEYS))('get the stored rows that TypeORM finds by %s', async (kind) => {
    const [columns, keyOf] = KEYS[kind];
    const db = await databases.open({ entities: [entityOf(columns)] });
    const items = db.getRepository<ObjectLiteral>('item');
    const create = () => Array.from({ length: COUNT }, (_, n) => ({ ...keyOf(n), n }));
    const found: unknown[] = [];
    db.subscribers.push({
      beforeRemove: ({ entity, databaseEntity }) => void found.push([entity.n, databaseEntity?.n]),
    });
    const remove = async (chunk: number) => {
      await items.insert(create().slice(5));
      // One entity occurs twice, and five have no row.
      await items.remove([...create(), create()[20]], { chunk });
      return found.splice(0);
    };

    // TypeORM's own comparison handles a chunk of this size. It keeps the times of one second together.
    const expected = await remove(50);

    expect(await remove(0)).toEqual(expected);
    expect(expected).toContainEqual([20, 20]);
    expect(await items.count()).toBe(0);
  });

  it.each(Object.keys(KEYS))('are not compared in pairs by %s', async (kind) => {
    const [columns, keyOf] = KEYS[kind];
    const db = await databases.open({ entities: [entityOf(columns)] });
    const create = () => Array.from({ length: COUNT }, (_, n) => ({ ...keyOf(n), n }));
    await db.manager.insert('item', create());
    // TypeORM calls this for each pair of values. A spy on its own method would turn the index off.
    const compare = vi.spyOn(Number, 'isNaN');
    onTestFinished(() => compare.mockRestore());

    for (const call of ['softRemove', 'recover', 'remove']) {
      compare.mockClear();
      await db.manager[call]('item', create());
      expect(compare.mock.calls.length).toBeLessThan(40 * COUNT);
    }
  });

  it.each([undefined, 'postgres'])(
    'keep each condition short enough for an index from %s',
    async (portedFrom) => {
      const [columns, keyOf] = KEYS['two columns'];
      const db = await databases.open({ entities: [entityOf(columns)], portedFrom });
      const create = () => Array.from({ length: 1010 }, (_, n) => ({ ...keyOf(n), n }));
      await db.manager.insert('item', create());
      const log = vi.spyOn(db.logger, 'logQuery');

      await db.manager.remove('item', create().slice(2));

      const conditions = log.mock.calls.flatMap(([sql]) => sql.split(' WHERE '));
      expect(Math.max(...conditions.map((it) => it.split(' OR ').length))).toBe(1000);
      expect(await db.query('SELECT n FROM item ORDER BY n')).toEqual([{ n: 0 }, { n: 1 }]);
    },
  );

  it('get the parameter names that TypeORM gives, without a search for each', async () => {
    const [columns, keyOf] = KEYS['two columns'];
    const db = await databases.open({ entities: [entityOf(columns)] });
    const ids = Array.from({ length: COUNT }, (_, n) => keyOf(n));
    const build = (builder: SelectQueryBuilder<ObjectLiteral>) => {
      builder.from('item', 'item').setParameter('orm_param_7', 0).whereInIds(ids);
      builder.andWhere((it) => it.subQuery().from('item', 'other').where({ n: 1 }).getQuery());
      return [builder.andWhere({ n: 2 }).getQuery(), builder.getParameters()];
    };
    const entities = [entityOf(columns)];
    const oracle = new DataSource({ type: 'better-sqlite3', database: ':memory:', entities });
    const expected = build((await oracle.initialize()).createQueryBuilder());
    await oracle.destroy();
    const search = vi.spyOn(SelectQueryBuilder.prototype, 'hasParameter');
    onTestFinished(() => search.mockRestore());

    expect(build(db.createQueryBuilder())).toEqual(expected);
    expect(search.mock.calls.length).toBeLessThan(20 * COUNT);
  });
});
