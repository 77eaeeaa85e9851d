/** `optimisticTransaction()`: direct writes, nested transactions, and their order with `writes.add()`. */
import { type EntityManager, EntitySchema } from 'typeorm';
import { beforeEach, describe, expect, it } from 'vitest';
import type { DqliteDataSource, OptimisticWrites } from '../../src/index.js';
import { inRootContext } from '../../src/root-context.js';
import { Account, debit, Order, order } from './batch.fixture.js';
import { databasesOn, ENGINES } from './engines.fixture.js';
import {
  balanceOf,
  codesOf,
  insertOrder,
  interference,
  openBank,
  setBalance,
  statsOf,
  subscribe,
} from './optimistic.fixture.js';

const ignore = (): void => undefined;

describe.each(ENGINES)('the writes of optimisticTransaction() on $name', (engine) => {
  const databases = databasesOn(engine);
  let source: DqliteDataSource;
  let other: DqliteDataSource;

  beforeEach(async () => {
    ({ source, other } = await openBank(databases));
  });

  const direct: Record<string, (manager: EntityManager, code: string) => Promise<unknown>> = {
    'save()': (manager, code) => manager.save(Order, { code }),
    'an injected repository': (_, code) => source.getRepository(Order).insert({ code }),
    'plain SQL': (_, code) => source.query(order(code).sql, [code]),
    'a manager outside the async context': (manager, code) =>
      inRootContext(() => manager.insert(Order, { code })),
    'batch()': (manager, code) => source.batch([insertOrder(manager, { code })]),
    'transaction()': (_, code) => source.transaction((inner) => inner.insert(Order, { code })),
    'retryableTransaction()': (_, code) =>
      source.retryableTransaction((inner) => inner.save(Order, { code })),
    'optimisticTransaction()': (_, code) =>
      source.optimisticTransaction((inner, writes) => writes.add(insertOrder(inner, { code }))),
    'startTransaction()': async (_, code) => {
      await using runner = source.createQueryRunner();
      await runner.startTransaction();
      await runner.manager.insert(Order, { code });
    },
  };

  describe.each(Object.entries(direct))('a direct write through %s', (_name, write) => {
    it('checks the reads, and keeps its order among the added writes', async () => {
      const interfere = interference(other);
      await source.optimisticTransaction(async (manager, writes) => {
        const balance = await balanceOf(manager);
        await interfere();
        writes.add(order('a'));
        await write(manager, `b${balance}`);
        writes.add(order('c'));
        expect(await codesOf(source)).toEqual(['a', `b${balance}`]);
      });
      expect(await codesOf(source)).toEqual(['a', 'b110', 'c']);
      expect(statsOf(source)).toEqual({ attempts: 2, conflicts: 1, locked: 2 });
    });

    it('ends the attempt after a conflict that the callback catches', async () => {
      const interfere = interference(other);
      const result = await source.optimisticTransaction(async (manager, writes) => {
        const balance = await balanceOf(manager);
        await interfere();
        await write(manager, `a${balance}`).catch(ignore);
        await write(manager, `b${balance}`).catch(ignore);
        writes.add(order(`c${balance}`));
        return balance;
      });
      expect([result, await codesOf(source)]).toEqual([110, ['a110', 'b110', 'c110']]);
    });

    it('can fail without ending the transaction', async () => {
      await source.optimisticTransaction(async (manager, writes) => {
        writes.add(order('a'));
        await expect(write(manager, 'a')).rejects.toMatchObject({ code: 'CONSTRAINT' });
        writes.add(order('b'));
      });
      expect(await codesOf(source)).toEqual(['a', 'b']);
    });

    it('is rolled back with the transaction', async () => {
      const running = source.optimisticTransaction(async (manager, writes) => {
        await write(manager, 'a');
        writes.add(debit(99));
      });
      await expect(running).rejects.toMatchObject({ code: 'UNEXPECTED_ROW_COUNT' });
      expect(await codesOf(source)).toEqual([]);
    });

    it('cannot hide the failure of an added write', async () => {
      const running = source.optimisticTransaction(async (manager, writes) => {
        writes.add(order('a'));
        await write(manager, 'b');
        writes.add(order('c'), order('a'));
        await write(manager, 'd').catch(ignore);
      });
      const index = { statementIndex: 2 };
      await expect(running).rejects.toMatchObject({
        ...index,
        code: 'CONSTRAINT',
        driverError: index,
        message: expect.stringContaining('index 2 '),
      });
      expect([await codesOf(source), statsOf(source).attempts]).toEqual([[], 1]);
    });
  });

  it('runs concurrent direct writes after the added ones', async () => {
    const interfere = interference(other);
    await source.optimisticTransaction(async (manager, writes) => {
      await balanceOf(manager);
      await interfere();
      writes.add(order('first'));
      await Promise.all(Object.entries(direct).map(([code, write]) => write(manager, code)));
    });
    const [first, ...others] = await codesOf(source);
    expect([first, others.toSorted()]).toEqual(['first', Object.keys(direct).toSorted()]);
  });

  it('checks a read that is running when a direct write begins', async () => {
    await source.optimisticTransaction((manager) =>
      Promise.all([manager.query('SELECT random()'), manager.query(order('a').sql, ['a'])]),
    );
    expect([await codesOf(source), statsOf(source).conflicts]).toEqual([['a'], 2]);
  });

  it('includes a save() that the callback has not awaited, and checks its read', async () => {
    await source.optimisticTransaction((manager) => {
      void manager
        .query('SELECT random()')
        .then(() => manager.save(Account, { id: 1, balance: 5 }))
        .catch(ignore);
    });
    expect([await balanceOf(source.manager), statsOf(source).conflicts]).toEqual([5, 2]);
  });

  it('lets save() see the added writes and their ids', async () => {
    await source.optimisticTransaction(async (manager, writes) => {
      const created = manager.create(Order, { code: 'a' });
      writes.add(insertOrder(manager, created), setBalance(0));
      await manager.save(Account, { id: 1, balance: 10, orders: [created] });
    });
    const account = await source.manager.findOne(Account, {
      where: { id: 1 },
      relations: { orders: true },
    });
    expect(account).toMatchObject({ balance: 10, orders: [{ code: 'a' }] });
  });

  it('runs a callback of retryableTransaction() unchanged', async () => {
    const deposit = async (manager: EntityManager): Promise<void> => {
      expect([source.isInTransaction, manager.queryRunner?.isTransactionActive]).toEqual([
        true,
        true,
      ]);
      const account = await manager.findOneByOrFail(Account, { id: 1 });
      await manager.save(Account, { ...account, balance: account.balance + 1 });
      expect(await balanceOf(source.manager)).toBe(account.balance + 1);
    };
    await Promise.all(
      Array.from({ length: 20 }, (_, at) =>
        at % 2
          ? source.optimisticTransaction(deposit)
          : other.optimisticTransaction(async (manager) =>
              manager.update(Account, 1, { balance: (await balanceOf(manager)) + 1 }),
            ),
      ),
    );
    expect(await balanceOf(source.manager)).toBe(30);
  });

  it('calls the listeners of added writes in the transaction, and commits their batches with it', async () => {
    subscribe(source, {
      listenTo: () => 'orders',
      beforeInsert: async () => void (await source.batch([debit(1)])),
    });
    const add = (...codes: string[]) =>
      source.optimisticTransaction((manager, writes) =>
        writes.add(codes.map((code) => insertOrder(manager, { code }))),
      );
    await add('a', 'b');
    await expect(add('c', 'a')).rejects.toMatchObject({ code: 'CONSTRAINT', statementIndex: 1 });
    expect([await balanceOf(source.manager), await codesOf(source)]).toEqual([8, ['a', 'b']]);
  });

  it('checks a lazy relation that the callback loads', async () => {
    class Lazy {
      declare id: number;
      declare account: Promise<Account>;
    }
    const schema = new EntitySchema<Lazy>({
      name: 'Lazy',
      target: Lazy,
      columns: { id: { type: Number, primary: true } },
      relations: { account: { type: 'many-to-one', target: 'account', lazy: true } },
    });
    ({ source, other } = await openBank(databases, { entities: [Account, Order, schema] }));
    await source.query('INSERT INTO lazy VALUES (1, 1)');
    const interfere = interference(other);
    await source.optimisticTransaction(async (manager, writes) => {
      const lazy = await manager.findOneByOrFail(Lazy, { id: 1 });
      const { balance } = await lazy.account;
      await interfere();
      writes.add(setBalance(balance + 1));
    });
    expect(await balanceOf(source.manager)).toBe(111);
  });

  describe('inside another transaction', () => {
    it('sees its writes, and is rolled back with it', async () => {
      const outer = source.transaction(async (manager) => {
        await manager.update(Account, 1, { balance: 3 });
        await source.optimisticTransaction(async (inner, writes) =>
          writes.add(order(`a${await balanceOf(inner)}`)),
        );
        expect(await codesOf(source)).toEqual(['a3']);
        throw new Error('Undo');
      });
      await expect(outer).rejects.toThrow('Undo');
      expect([await codesOf(source), statsOf(source).attempts]).toEqual([[], 0]);
    });

    it('undoes only its own writes after a failure', async () => {
      await source.transaction(async (manager) => {
        await manager.insert(Order, { code: 'a' });
        const nested = source.optimisticTransaction(async (inner, writes) => {
          await inner.insert(Order, { code: 'b' });
          writes.add(order('c'), order('a'));
        });
        await expect(nested).rejects.toMatchObject({ code: 'CONSTRAINT', statementIndex: 1 });
        await manager.insert(Order, { code: 'd' });
      });
      expect(await codesOf(source)).toEqual(['a', 'd']);
    });
  });

  describe('writes.add()', () => {
    it('works outside the async context', async () => {
      await source.optimisticTransaction((manager, writes) =>
        inRootContext(() => writes.add(insertOrder(manager, { code: 'a' }))),
      );
      expect(await codesOf(source)).toEqual(['a']);
    });

    it('keeps a statement that was added beside a nested transaction that fails', async () => {
      await source.optimisticTransaction(async (manager, writes) => {
        let resolve = ignore;
        const opened = new Promise<void>((done) => (resolve = done));
        const nested = source.transaction(async (inner) => {
          resolve();
          await inner.insert(Order, { code: 'undone' });
          await inner.insert(Order, { code: 'undone' });
        });
        await opened;
        writes.add(insertOrder(manager, { code: 'kept' }));
        await nested.catch(ignore);
      });
      expect(await codesOf(source)).toEqual(['kept']);
    });

    it('rejects a call in a nested transaction, or after the callback', async () => {
      let kept: [EntityManager, OptimisticWrites] | undefined;
      await source.optimisticTransaction(async (manager, writes) => {
        kept = [manager, writes];
        await source.transaction(async () =>
          expect(() => writes.add(order('a'))).toThrow(/nested transaction/),
        );
      });
      expect(() => kept?.[1].add(order('b'))).toThrow(/callback has ended/);
      await expect(kept?.[0].insert(Order, { code: 'c' })).rejects.toThrow(/released/);
      expect(await codesOf(source)).toEqual([]);
    });

    it.each([
      undefined,
      'SELECT 1',
      Promise.resolve(),
      { sql: 'DROP TABLE orders' },
      { ...order('a'), expect: 1 },
    ])('rejects %o', async (statement) => {
      const running = source.optimisticTransaction((_, writes) =>
        writes.add(order('b'), statement as never),
      );
      await expect(running).rejects.toMatchObject({ statementIndex: 1 });
      expect(await codesOf(source)).toEqual([]);
    });
  });

  it.each<[string, (manager: EntityManager, account: Account) => Promise<unknown>]>([
    ['insert()', (manager, account) => manager.insert(Order, { id: 2, code: 'b', account })],
    ['update()', (manager, account) => manager.update(Order, 1, { account })],
    ['batch()', (manager, account) => source.batch([insertOrder(manager, { code: 'b', account })])],
    [
      'a relation builder',
      (manager, account) =>
        manager.createQueryBuilder().relation(Order, 'account').of(1).set(account),
    ],
  ])('gives a direct %s the generated id of an added entity', async (_, write) => {
    const Generated = new EntitySchema({
      name: 'generated_account',
      tableName: 'account',
      columns: { id: { type: Number, primary: true, generated: true }, balance: { type: Number } },
    });
    const entities = [Account, Order];
    const database = databases.fresh();
    await databases.open({ entities, database });
    source = await databases.open({
      entities: [...entities, Generated],
      database,
      synchronize: false,
    });
    await source.query(order('a').sql, ['a']);

    await source.optimisticTransaction(async (manager, writes) => {
      const account = { balance: 1 } as Account;
      writes.add(manager.createQueryBuilder().insert().into(Generated).values(account));
      await write(manager, account);
    });

    expect(await source.query('SELECT max(accountId) AS id FROM orders')).toEqual([{ id: 1 }]);
  });

  it('updates with the values at the time of writes.add()', async () => {
    await source.optimisticTransaction((manager, writes) => {
      const values = { balance: 0 };
      for (const id of [1, 2]) {
        values.balance = id;
        writes.add(manager.createQueryBuilder().update(Account).set(values).where({ id }));
      }
    });
    expect([await balanceOf(source.manager, 1), await balanceOf(source.manager, 2)]).toEqual([
      1, 2,
    ]);
  });

  it('hides an error that follows a failed read, if that read would now succeed', async () => {
    await source.query(order('{').sql, ['{']);
    const repair = interference(other, "UPDATE orders SET code = '1'");
    const result = source.optimisticTransaction(async (manager) => {
      const isValid = await manager
        .query('SELECT json(code) FROM orders')
        .then(Boolean, () => false);
      await repair();
      if (!isValid && (await codesOf(source))[0] === '1') throw new Error('inconsistent');
      return isValid;
    });
    expect(await result).toBe(true);
  });

  it('continues after a first write whose own signal has aborted', async () => {
    await source.optimisticTransaction(async (manager, writes) => {
      writes.add(order('added'));
      await source
        .withOptions({ signal: AbortSignal.abort() }, () => manager.query(order('a').sql, ['a']))
        .catch(ignore);
      await manager.insert(Order, { code: 'b' });
    });
    expect(await codesOf(source)).toEqual(['added', 'b']);
  });

  it('runs concurrent direct writes in the order of their calls', async () => {
    await source.optimisticTransaction((manager, writes) => {
      writes.add(order('a'));
      const update = manager.update(Order, { code: 'a' }, { code: 'b' });
      return Promise.all([update, manager.delete(Order, { code: 'b' })]);
    });
    expect(await codesOf(source)).toEqual([]);
  });

  it('rejects a call without a callback', async () => {
    await expect(source.optimisticTransaction([] as never)).rejects.toMatchObject({
      code: 'MISUSE',
    });
  });
});
