/** `dataSource.batch()`. */
import { EntitySchema, QueryFailedError } from 'typeorm';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { observing } from '../../src/engine/observe-engine.js';
import { wrapEngine } from '../../src/engine/wrappers.js';
import { DqliteError } from '../../src/errors/index.js';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { Account, debit, Order, order } from './batch.fixture.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

const failureOf = (promise: Promise<unknown>) =>
  promise.then(
    () => undefined,
    (error) => error,
  );

describe.each(ENGINES)('a batch on $name', (engine) => {
  const databases = databasesOn(engine);
  let source: DqliteDataSource;
  let database: string;
  const accounts = () => source.createQueryBuilder(Account, 'a');
  const insert = (values: object) =>
    source.createQueryBuilder().insert().into(Order).values(values);
  const state = async () => [
    (await source.manager.findOneByOrFail(Account, { id: 1 })).balance,
    ...(await source.manager.find(Order, { order: { id: 'ASC' } })).map(({ code }) => code),
  ];

  beforeEach(async () => {
    database = databases.fresh();
    source = await databases.open({ database, entities: [Account, Order] });
    await source.manager.insert(Account, { id: 1, balance: 10 });
  });

  it('returns what each builder returns by itself', async () => {
    const builders = () => [
      accounts(),
      accounts()
        .update()
        .set({ balance: () => 'balance - 1' })
        .where({ id: 1 }),
      insert({ code: 'a', account: { id: 1 } }),
      insert([{ code: 'b' }, { code: 'c' }]),
      insert([{ id: 20, code: 'd' }, { code: 'e' }]),
      insert({ code: 'a', state: 'paid' }).orUpdate(['state'], ['code']),
      insert([]),
      accounts().leftJoinAndSelect('a.orders', 'o'),
      source.createQueryBuilder(Order, 'o').loadAllRelationIds(),
      accounts().softDelete().where({ id: 1 }),
      accounts().restore().where({ id: 1 }).useTransaction(true),
      source.createQueryBuilder().delete().from(Order).where({ code: 'b' }),
    ];
    const expected: unknown[] = [];
    const undone = source.transaction(async () => {
      for (const one of builders())
        expected.push(await ('getMany' in one ? one.getMany() : one.execute()));
      throw new Error('undo');
    });
    await expect(undone).rejects.toThrow('undo');

    expect(await source.batch(builders())).toEqual(expected);
  });

  it('returns rows, counts and row ids for plain SQL, and raw rows for a query without entities', async () => {
    const results = await source.batch([
      debit(3),
      order('a'),
      { sql: 'SELECT * FROM orders WHERE id = last_insert_rowid()' },
      accounts().select('SUM(a.balance)', 'total'),
    ]);
    expect(results).toMatchObject([
      { affected: 1 },
      { affected: 1, raw: 1 },
      { records: [{ code: 'a' }] },
      [{ total: 7 }],
    ]);
  });

  it('counts the rows of RETURNING, or rejects it if the server lacks it', async () => {
    const sql = 'UPDATE account SET balance = 4 RETURNING *';
    const result = await source
      .batch([order('a'), { sql, expectAffected: 1 }])
      .catch((error) => error);
    expect([result, await state()]).toMatchObject([
      [{}, { affected: 1, records: [{ balance: 4 }] }],
      [4, 'a'],
    ]);
  });

  it('inserts a row whose key is an expression, with or without RETURNING', async () => {
    await source.batch([
      debit(1),
      insert({ code: () => "lower('A')" }).orUpdate(['state'], ['code']),
    ]);
    expect(await state()).toEqual([9, 'a']);
  });

  it('returns stored values and long column names', async () => {
    await source.query('CREATE TABLE flags (flag BOOLEAN)');
    const name = 'n'.repeat(5000);
    const [, flags, wide] = await source.batch([
      { sql: 'INSERT INTO flags VALUES (NULL), (1)' },
      { sql: 'SELECT * FROM flags' },
      { sql: `SELECT 9007199254740993 AS ${name}` },
    ]);
    expect(flags.records).toEqual([{ flag: null }, { flag: 1 }]);
    expect(wide.records).toEqual([{ [name]: 9007199254740993n }]);
  });

  it('sees the schema changes of another client', async () => {
    await source.batch([debit(1), { sql: 'SELECT * FROM account' }]);
    const other = await databases.open({ database });
    await other.query('ALTER TABLE account ADD extra DEFAULT 5');
    const [all] = await source.batch([{ sql: 'SELECT * FROM account' }, debit(1)]);
    expect(all.records).toMatchObject([{ extra: 5 }]);
    await other.query('CREATE UNIQUE INDEX by_state ON orders (state)');
    await source.batch([
      { sql: "INSERT INTO orders (code) VALUES ('a') ON CONFLICT (state) DO NOTHING" },
      debit(1),
    ]);
    expect(await state()).toEqual([7, 'a']);
  });

  it.each([
    ['too few rows', () => [debit(11), order('b')]],
    ['an expected count of 0', () => [{ ...debit(1), expectAffected: 0 }]],
    ['an INSERT without rows', () => [{ query: insert([]), expectAffected: 1 }]],
    [
      'an INSERT that is sent row by row',
      () => [{ query: insert([{ id: 9, code: 'x' }, { code: 'y' }]), expectAffected: 1 }],
    ],
    ['a later error', () => [debit(11), order('a')]],
    [
      'a later error that aborts the transaction',
      () => [debit(11), order('a', 'ROLLBACK'), order('b')],
    ],
  ])('is rolled back by a missed expectation, with %s', async (_, rest) => {
    const error = await failureOf(source.batch([insert({ code: 'a' }), ...rest()]));
    expect(error).toBeInstanceOf(DqliteError);
    expect(error).toMatchObject({ code: 'UNEXPECTED_ROW_COUNT', statementIndex: 1 });
    expect(await state()).toEqual([10]);
  });

  it.each(['ABORT', 'FAIL', 'ROLLBACK'])(
    'is rolled back by a conflict with OR %s',
    async (conflict) => {
      const entity = { code: 'a' };
      const error = await failureOf(source.batch([insert(entity), order('a', conflict), debit(1)]));
      expect(error).toBeInstanceOf(QueryFailedError);
      expect(error).toMatchObject({
        parameters: ['a'],
        driverError: { code: 'CONSTRAINT', statementIndex: 1 },
      });
      expect(entity).toEqual({ code: 'a' });
      expect(await state()).toEqual([10]);
    },
  );

  it('is rolled back by a deferred constraint', async () => {
    await source.query('CREATE TABLE late (id REFERENCES account DEFERRABLE INITIALLY DEFERRED)');
    const error = await failureOf(source.batch([debit(1), { sql: 'INSERT INTO late VALUES (7)' }]));
    expect(error).toMatchObject({ code: 'CONSTRAINT', query: 'COMMIT' });
    expect(await state()).toEqual([10]);
  });

  it('is nested in a transaction, also when it is concurrent or not awaited', async () => {
    await source.transaction(async (manager) => {
      await Promise.allSettled([
        source.batch([order('lost'), debit(11)]),
        manager.insert(Order, { code: 'a' }),
        source.batch([debit(1), { sql: 'SELECT missing' }]),
      ]);
      const inner = source.transaction(async () => {
        await source.batch([debit(5)]);
        throw new Error('undo');
      });
      await expect(inner).rejects.toThrow('undo');
      void source.batch([
        debit(2),
        manager
          .createQueryBuilder()
          .insert()
          .into(Order)
          .values([{ code: 'b' }, { code: 'c' }]),
      ]);
    });
    expect(await state()).toEqual([8, 'a', 'b', 'c']);
  });

  it.each([[[]], [[debit(1)]]])(
    'ends the enclosing transaction with OR ROLLBACK (%#)',
    async (rest) => {
      const outer = source.transaction(async () => {
        await failureOf(source.batch([order('a'), order('a', 'ROLLBACK'), ...rest]));
        await source.batch([order('b')]);
      });
      await expect(outer).rejects.toMatchObject({ code: 'TRANSACTION_ENDED' });
      expect(await state()).toEqual([10]);
    },
  );

  it('waits for the write lock only if it writes', async () => {
    await using runner = source.createQueryRunner();
    await runner.startTransaction();
    expect(await source.batch([])).toEqual([]);
    expect(await source.batch([accounts(), accounts()])).toMatchObject([[{ id: 1 }], [{ id: 1 }]]);
    await expect(source.batch([accounts(), debit(1)], { deadlineMs: 20 })).rejects.toMatchObject({
      code: 'TIMEOUT',
    });
    await expect(source.batch([accounts().setQueryRunner(runner)])).rejects.toThrow('cannot join');
  });

  it('can have thousands of statements, and large results between them', async () => {
    const orders = Array.from({ length: 3000 }, (_, at) => order(`${at}`.repeat(50) + '-' + at));
    const results = await source.batch([...orders, { sql: 'SELECT code FROM orders' }, debit(1)]);
    expect(results.at(-2)?.records).toHaveLength(3000);
    expect(results.at(-1)?.affected).toBe(1);
  });

  it.each<[string, () => unknown]>([
    ['a transaction already', () => ({ sql: 'COMMIT' })],
    ['a transaction already', () => ({ sql: 'SAVEPOINT a' })],
    ['only reads and writes rows', () => ({ sql: 'DROP TABLE orders' })],
    ['only reads and writes rows', () => ({ sql: 'PRAGMA foreign_keys = OFF' })],
    ['2 statements', () => ({ sql: 'SELECT 1; SELECT 2' })],
    ['empty string', () => ({ sql: '' })],
    ['syntax error', () => ({ sql: 'SELEC 1' })],
    ['no such table', () => ({ sql: 'DELETE FROM missing RETURNING *' })],
    ['parameter', () => ({ sql: 'SELECT ?' })],
    ['NaN', () => debit(Number.NaN)],
    ['must be an array', () => ({ sql: 'SELECT :a', parameters: { a: 1 } })],
    ['pass a query builder', () => 'SELECT 1'],
    ['pass a query builder', () => null],
    ['pass a query builder', () => accounts().relation('orders')],
    ['promise', () => Promise.resolve()],
    ['expectedAffected', () => ({ ...order('a'), expectedAffected: 1 })],
    ['integer', () => ({ ...order('a'), expectAffected: -1 })],
    ['changes no rows', () => ({ query: accounts(), expectAffected: 1 })],
    ['another data source', () => source.onEngine(databases.engine('other')).createQueryBuilder()],
    ['take()', () => accounts().leftJoin('a.orders', 'o').take(1)],
    ['give each column an alias', () => accounts().select('a.balance').distinct()],
    ['relation ids', () => accounts().loadAllRelationIds()],
    [
      'load strategy',
      () =>
        accounts().setFindOptions({ relations: { orders: true }, relationLoadStrategy: 'query' }),
    ],
    ['values are not defined', () => accounts().update()],
  ])('names the statement that is invalid: %s', async (text, statement) => {
    const error = await failureOf(source.batch([debit(1), statement() as never]));
    expect(error.message).toContain(text);
    expect(error.message).toContain('at index 1');
    expect(error.statementIndex).toBe(1);
    expect(await state()).toEqual([10]);
  });

  it('rejects an expectation among the options', async () => {
    await expect(source.batch([order('a')], { expectAffected: 0 } as never)).rejects.toThrow(
      'on a statement',
    );
  });

  it('takes its parameters when it is called', async () => {
    const statement = order('a');
    const running = source.batch([statement]);
    statement.parameters[0] = 'b';
    await running;
    expect(await state()).toEqual([10, 'a']);
  });

  it('logs its statements', async () => {
    const logged = vi.spyOn(source.logger, 'logQuery');
    await source.batch([debit(1), insert({ code: 'a' })]);
    expect(logged.mock.calls.map(([sql]) => sql.slice(0, 6))).toEqual([
      'UPDATE',
      'INSERT',
      'SELECT',
    ]);
  });

  it('rejects a lock, unless an enclosing transaction keeps it', async () => {
    const locked = () => source.batch([accounts().setLock('pessimistic_write')]);
    await expect(locked()).rejects.toThrow('remove it, or use transaction()');
    expect(await source.transaction(locked)).toMatchObject([[{ id: 1 }]]);
  });

  it.each([
    ['postgres', '23505'],
    ['mysql', 'ER_DUP_ENTRY'],
  ] as const)('has the values and errors of %s', async (portedFrom, code) => {
    const Price = new EntitySchema({
      name: 'price',
      columns: {
        id: { type: Number, primary: true, generated: true },
        value: { type: 'decimal', precision: 5, scale: 2, unique: true, default: 1.5 },
      },
    });
    const ported = await databases.open({ portedFrom, entities: [Price] });
    const prices = () => ported.createQueryBuilder(Price, 'p');
    const [inserted, all] = await ported.batch([prices().insert().values({}), prices()]);
    expect([inserted.generatedMaps, all]).toEqual([
      [{ id: 1, value: '1.50' }],
      [{ id: 1, value: '1.50' }],
    ]);
    const error = await failureOf(
      ported.batch([prices(), prices().insert().values({ value: 1.501 })]),
    );
    expect(error).toMatchObject({ code, statementIndex: 1, driverError: { statementIndex: 1 } });
  });

  it('is observed as a write if any statement writes', async () => {
    const kinds: string[] = [];
    const observed = source.onEngine(
      wrapEngine(
        databases.engine(database),
        observing(({ kind }) => kinds.push(kind)),
      ),
    );
    await observed.setOptions({ synchronize: false }).initialize();
    await observed.batch([{ sql: 'SELECT 1' }, debit(1)]);
    await observed.batch([{ sql: 'SELECT 1' }]);
    await observed.destroy();
    expect(kinds.slice(-2)).toEqual(['write', 'read']);
  });
});
