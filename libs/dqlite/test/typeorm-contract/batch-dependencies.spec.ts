/** Contract: a statement of a batch that uses the entity of an earlier one. */
import { beforeEach, describe, expect, it, vi } from 'vitest';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { ENTITIES } from './batch-builders.fixture.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

describe.each(ENGINES)('a batch on $name', (engine) => {
  const databases = databasesOn(engine);
  let source: DqliteDataSource;
  const insert = (table: string, values: object) =>
    source.createQueryBuilder().insert().into(table).values(values);
  const lines = () => source.query('SELECT shopId, cartId FROM line');
  /** Whether the batch has opened an interactive transaction. */
  const runsTransaction = async (statements) => {
    const logged = vi.spyOn(source.logger, 'logQuery');
    await source.batch(statements);
    return logged.mock.calls.some(([sql]) => sql.startsWith('BEGIN'));
  };

  beforeEach(async () => {
    source = await databases.open({ entities: ENTITIES });
  });

  it('refers to a given key and to a generated UUID without a round trip', async () => {
    const [shop, cart] = [{ id: 5, code: 'a' }, { code: 'a' }];

    expect(
      await runsTransaction([
        insert('shop', shop),
        insert('cart', cart),
        insert('line', { shop, cart }),
      ]),
    ).toBe(false);

    expect(await lines()).toEqual([{ shopId: 5, cartId: cart.id }]);
    expect(Object.getOwnPropertyDescriptor(cart, 'id')).toMatchObject({ writable: true });
  });

  it('runs a transaction if an upsert may replace the key', async () => {
    await source.manager.insert('shop', { id: 1, code: 'a' });
    const shop = { id: 5, code: 'a' };

    expect(
      await runsTransaction([
        insert('shop', shop).orUpdate(['city'], ['code']),
        insert('line', { shop }),
      ]),
    ).toBe(true);

    expect(await lines()).toEqual([{ shopId: 1, cartId: null }]);
  });

  it.each([
    ['shop.id', (shop) => insert('line', { shop })],
    ['shop.id', (shop) => source.createQueryBuilder().update('line').set({ shop })],
    ['shop.city', (shop) => insert('line', { note: () => `json_quote('${shop.city}')` })],
    ['cart.stamp.created', (_, cart) => insert('line', { note: cart })],
  ])('rejects the use of %s, and leaves the entities unchanged (%#)', async (property, use) => {
    const [shop, cart] = [{ code: 'a' }, { code: 'a', id: undefined }];

    const error = await source
      .batch([insert('shop', shop), insert('cart', cart), use(shop, cart)])
      .catch((it) => it);

    expect(error).toMatchObject({ code: 'STATEMENT_REFUSED', statementIndex: 2 });
    expect(error.message).toContain(`uses ${property}`);
    expect(error.message).toContain('read it with a subquery');
    expect([shop, cart]).toStrictEqual([{ code: 'a' }, { code: 'a', id: undefined }]);
    expect(await source.manager.count('shop')).toBe(0);
  });

  it.each([undefined, 'postgres', 'mysql'] as const)(
    'reads a generated id with a subquery, with portedFrom: %s',
    async (portedFrom) => {
      source = await databases.open({ entities: ENTITIES, portedFrom });
      await source.manager.insert('shop', { code: 'a' });
      const shop = { id: () => '(SELECT max(id) FROM shop)' };

      await source.batch([insert('shop', { code: 'b' }), insert('line', [{ shop }, { shop }])]);

      expect((await lines()).map(({ shopId }) => shopId)).toEqual([2, 2]);
    },
  );

  it('reads the entities when it is called', async () => {
    const shop = { code: 'a' };
    const running = source.batch([
      insert('shop', [{ code: 'b' }, { code: 'c' }]),
      insert('shop', shop),
    ]);
    shop.code = 'changed';
    await running;

    expect(await source.manager.existsBy('shop', { code: 'a' })).toBe(true);
  });
});
