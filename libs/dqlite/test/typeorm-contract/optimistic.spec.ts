/** `optimisticTransaction()`: what it checks, and when it takes the lock. */
import { EntitySchema, MoreThan, type EntityManager } from 'typeorm';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { type Interceptor, wrapEngine } from '../../src/engine/wrappers.js';
import { DqliteError } from '../../src/errors/index.js';
import { inRootContext } from '../../src/root-context.js';
import { inSpan, recordSpans } from '../../src/spans.fixture.js';
import { performance } from '../../src/timers.js';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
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
const BALANCE = 'SELECT balance FROM account WHERE id = 1';
const ONE_CONFLICT = { attempts: 2, conflicts: 1, locked: 0 };

/** Receives the SQL of a statement, or the list of a batch. */
type Intercept = <T>(sent: string | readonly string[], run: () => Promise<T>) => Promise<T>;

describe.each(ENGINES)('optimisticTransaction() on $name', (engine) => {
  const databases = databasesOn(engine);
  const spans = recordSpans();
  let source: DqliteDataSource;
  let other: DqliteDataSource;
  let database: string;

  beforeEach(async () => {
    ({ source, other, database } = await openBank(databases));
  });

  /** Adds 1 to the balance that `read` returns. `between` runs between the read and the write. */
  const increment = (
    between: () => Promise<unknown> = () => Promise.resolve(),
    read: (manager: EntityManager) => Promise<number> = balanceOf,
  ) =>
    source.optimisticTransaction(async (manager, writes) => {
      const balance = await read(manager);
      await between();
      writes.add(setBalance(balance + 1));
      return balance + 1;
    });

  /** Replaces `source` with one whose calls outside the lock go through `intercept`. */
  async function intercepting(intercept: Intercept): Promise<void> {
    const interceptor: Interceptor = (call) => {
      const sql = call.statements.map((it) => it.sql);
      if (call.connection || (call.method !== 'run' && call.method !== 'batch')) return call.next();
      return intercept(call.method === 'run' ? sql.join() : sql, () => call.next());
    };
    const created = await source
      .onEngine(wrapEngine(databases.engine(database), () => interceptor))
      .setOptions({ synchronize: false })
      .initialize();
    onTestFinished(() => created.destroy());
    source = created;
  }

  describe('commits', () => {
    it('its writes in order, and completes their entities', async () => {
      const created = await source.optimisticTransaction(async (manager, writes) => {
        const entity = manager.create(Order, { code: `for ${await balanceOf(manager)}` });
        writes.add(debit(3), insertOrder(manager, entity));
        writes.add([
          order('b'),
          {
            query: manager.createQueryBuilder().delete().from(Account).where({ id: 2 }),
            expectAffected: 1,
          },
        ]);
        expect(await balanceOf(manager)).toBe(10);
        return entity;
      });
      expect(created).toEqual({ id: 1, code: 'for 10', state: 'new' });
      expect([await balanceOf(source.manager), await codesOf(source)]).toEqual([
        7,
        ['for 10', 'b'],
      ]);
      expect(statsOf(source)).toEqual({ attempts: 1, conflicts: 0, locked: 0 });
    });

    it('without reads, without writes, and with a synchronous callback', async () => {
      expect(await source.optimisticTransaction(() => 1)).toBe(1);
      expect(await source.optimisticTransaction((manager) => balanceOf(manager))).toBe(10);
      await source.optimisticTransaction((_, writes) => writes.add(order('a')));
      expect(await codesOf(source)).toEqual(['a']);
      expect(statsOf(source)).toEqual({ attempts: 3, conflicts: 0, locked: 0 });
    });

    it('despite a change that leaves its results the same', async () => {
      const interfere = interference(other);
      await source.optimisticTransaction(async (manager, writes) => {
        await manager.existsBy(Account, { id: 1, balance: MoreThan(0) });
        await interfere();
        writes.add(debit(1));
      });
      expect(await balanceOf(source.manager)).toBe(109);
      expect(statsOf(source).attempts).toBe(1);
    });

    it('without a false conflict on blobs, dates and large integers', async () => {
      await source.query(
        'CREATE TABLE kinds (b BLOB, d DATETIME, t BOOLEAN, i INTEGER, r REAL, n)',
      );
      await source.query(
        "INSERT INTO kinds VALUES (x'0102', '2020-01-02 03:04:05', 1, 9007199254740993, 0.1, NULL)",
      );
      await source.manager.softDelete(Account, 2);
      await source.optimisticTransaction(async (manager, writes) => {
        const key = Buffer.from([1, 2]);
        const [row] = await manager.query('SELECT * FROM kinds WHERE b = ?', [key]);
        row.b.fill(0);
        key.fill(0);
        await manager.find(Account, { withDeleted: true });
        writes.add(order('a'));
      });
      expect(statsOf(source)).toEqual({ attempts: 1, conflicts: 0, locked: 0 });
    });

    it('while more callbacks wait than the pool has connections', async () => {
      ({ source } = await openBank(databases, { poolSize: 1 }));
      let waiting = 0;
      const call = (at: number) =>
        source.optimisticTransaction(async (manager, writes) => {
          await balanceOf(manager);
          waiting += 1;
          await vi.waitUntil(() => waiting === 8, { timeout: 5000, interval: 5 });
          writes.add(order(String(at)));
        });
      await Promise.all(Array.from({ length: 8 }, (_, at) => call(at)));
      expect(statsOf(source)).toEqual({ attempts: 8, conflicts: 0, locked: 0 });
    });

    it('an entity whose key needs RETURNING, also on a leader without it', async () => {
      const Token = new EntitySchema<{ key?: string }>({
        name: 'token',
        columns: { key: { type: String, primary: true, default: () => 'hex(randomblob(4))' } },
      });
      ({ source } = await openBank(databases, { entities: [Account, Order, Token] }));
      await source.optimisticTransaction(async (manager, writes) => {
        await balanceOf(manager);
        writes.add(debit(1), manager.createQueryBuilder().insert().into(Token).values({}));
      });
      expect([await balanceOf(source.manager), await source.manager.count(Token)]).toEqual([9, 1]);
      expect(statsOf(source)).toEqual({ attempts: 1, conflicts: 0, locked: 0 });
    });

    it('exactly 100 of 100 items to 48 buyers on two data sources', async () => {
      await source.manager.update(Account, 1, { balance: 100 });
      const buy = (on: DqliteDataSource) =>
        on.optimisticTransaction(async (manager, writes) => {
          const stock = await balanceOf(manager);
          if (stock > 0) writes.add(setBalance(stock - 1), order(crypto.randomUUID()));
          return stock > 0;
        });
      const buyer = async (at: number): Promise<number> =>
        (await buy(at % 2 ? source : other)) ? 1 + (await buyer(at)) : 0;
      const bought = await Promise.all(Array.from({ length: 48 }, (_, at) => buyer(at)));
      expect(bought.reduce((sum, count) => sum + count)).toBe(100);
      expect([await balanceOf(source.manager), await source.manager.count(Order)]).toEqual([
        0, 100,
      ]);
    }, 30_000);
  });

  describe('calls the callback again', () => {
    const reads: Record<string, (manager: EntityManager) => Promise<number>> = {
      'its manager': balanceOf,
      'an injected repository': async () =>
        (await source.getRepository(Account).findOneByOrFail({ id: 1 })).balance,
      'a query builder': async () =>
        (await source.createQueryBuilder(Account, 'a').where({ id: 1 }).getOneOrFail()).balance,
      'plain SQL': async () => (await source.query(BALANCE))[0].balance,
      'a relation': async (manager) =>
        (
          await manager.findOneOrFail(Account, {
            where: { id: 1 },
            relations: { orders: true },
            relationLoadStrategy: 'query',
          })
        ).balance,
      'a new query runner': async () => {
        await using runner = source.createQueryRunner();
        await runner.connect();
        return await balanceOf(runner.manager);
      },
      'parallel reads': async (manager) =>
        (await Promise.all([balanceOf(manager, 2), balanceOf(source.manager)]))[1],
      'a local read': (manager) =>
        source.withOptions({ consistency: 'local', maxStalenessMs: Infinity }, () =>
          balanceOf(manager),
        ),
      'a pessimistic lock': async (manager) =>
        (
          await manager.findOneOrFail(Account, {
            where: { id: 1 },
            lock: { mode: 'pessimistic_write' },
          })
        ).balance,
      'its manager outside the async context': (manager) => inRootContext(() => balanceOf(manager)),
    };

    it.each(Object.keys(reads))('after a lost update of a read through %s', async (name) => {
      expect(await increment(interference(other), reads[name])).toBe(111);
      expect(await balanceOf(source.manager)).toBe(111);
      expect(statsOf(source)).toEqual(ONE_CONFLICT);
    });

    it('after a lost update with a subscriber, which sees one commit', async () => {
      const events: string[] = [];
      subscribe(source, {
        afterTransactionCommit: () => void events.push('commit'),
        afterTransactionRollback: () => void events.push('rollback'),
      });
      expect(await increment(interference(other))).toBe(111);
      expect(events).toEqual(['rollback', 'commit']);
    });

    it("after a change of a subscriber's read", async () => {
      subscribe(source, {
        listenTo: () => 'account',
        afterLoad: async (entity) => {
          entity.balance += await source.manager.count(Order);
        },
      });
      expect(await increment(interference(other, "INSERT INTO orders (code) VALUES ('a')"))).toBe(
        12,
      );
    });

    it('after write skew', async () => {
      const interfere = interference(other, 'UPDATE account SET balance = -10 WHERE id = 2');
      await source.optimisticTransaction(async (manager, writes) => {
        const total = (await balanceOf(manager, 1)) + (await balanceOf(manager, 2));
        await interfere();
        if (total >= 20) writes.add(setBalance(-10));
      });
      expect(await source.manager.sum(Account, 'balance')).toBe(0);
    });

    it('after a phantom', async () => {
      const interfere = interference(other, "INSERT INTO orders (code) VALUES ('first')");
      await source.optimisticTransaction(async (manager, writes) => {
        const orders = await manager.find(Order);
        await interfere();
        if (orders.length === 0) writes.add(order('second'));
      });
      expect(await codesOf(source)).toEqual(['first']);
    });

    it.each(['throws', 'returns'])('if it %s because of inconsistent reads', async (mode) => {
      const interfere = interference(
        other,
        'UPDATE account SET balance = balance + iif(id = 1, -5, 5)',
      );
      const total = await source.optimisticTransaction(async (manager) => {
        const first = await balanceOf(manager, 1);
        await interfere();
        const sum = first + (await balanceOf(manager, 2));
        if (sum !== 20 && mode === 'throws') throw new Error('Inconsistent');
        return sum;
      });
      expect([total, statsOf(source)]).toEqual([20, ONE_CONFLICT]);
    });

    it('if a read whose error it has caught no longer fails', async () => {
      const interfere = interference(other, 'CREATE TABLE later (id)');
      await source.optimisticTransaction(async (manager, writes) => {
        const code = await manager.query('SELECT id FROM later').then(
          () => 'found',
          () => 'missing',
        );
        await interfere();
        writes.add(order(code));
      });
      expect(await codesOf(source)).toEqual(['found']);
    });

    it.each(['ADD COLUMN added DATETIME DEFAULT 1', 'RENAME COLUMN deleted TO removed'])(
      'after the migration %s',
      async (change) => {
        const migrate = interference(other, `ALTER TABLE account ${change}`);
        await increment(migrate, async (manager) => {
          const columns = await manager.query(
            "SELECT name FROM pragma_table_info('account') WHERE name = 'deleted'",
          );
          const list = columns.length > 0 ? 'account.deleted, *' : '*';
          return (await manager.query(`SELECT ${list} FROM account WHERE id = 1`))[0].balance;
        });
        expect([await source.query(BALANCE), statsOf(source)]).toEqual([
          [{ balance: 11 }],
          ONE_CONFLICT,
        ]);
      },
    );

    it('and leaves no ids in the entities of the failed attempt', async () => {
      const interfere = interference(other);
      const entities: Partial<Order>[] = [];
      await source.optimisticTransaction(async (manager, writes) => {
        const created = [{ code: `a${await balanceOf(manager)}` }, { code: 'b' }];
        entities.push(...created);
        await interfere();
        writes.add(insertOrder(manager, created));
      });
      expect(entities.map(({ id }) => id)).toEqual([undefined, undefined, 1, 2]);
    });

    it.each(['postgres', 'mysql'] as const)('with portedFrom: %s', async (portedFrom) => {
      ({ source, other } = await openBank(databases, { portedFrom }));
      const interfere = interference(other);
      await source.optimisticTransaction(async (manager, writes) => {
        const balance = (await balanceOf(manager)) + 1;
        await interfere();
        writes.add(manager.createQueryBuilder().update(Account).set({ balance }).where({ id: 1 }));
        writes.add(insertOrder(manager, { code: 'a' }));
      });
      expect([await balanceOf(source.manager), statsOf(source)]).toEqual([111, ONE_CONFLICT]);
      const duplicate = source.optimisticTransaction((manager, writes) =>
        writes.add(insertOrder(manager, { code: 'a' })),
      );
      await expect(duplicate).rejects.toMatchObject({
        code: portedFrom === 'mysql' ? 'ER_DUP_ENTRY' : '23505',
      });
    });
  });

  it("bypasses TypeORM's cache", async () => {
    ({ source, other } = await openBank(databases, {
      cache: { alwaysEnabled: true, duration: 60_000 },
    }));
    await balanceOf(source.manager);
    await interference(other)();
    expect(await increment()).toBe(111);
    expect(await increment(undefined, () => balanceOf(source.manager))).toBe(112);
    expect(statsOf(source).locked).toBe(0);
    expect(await balanceOf(source.manager)).toBe(10);
  });

  it('does not check a read that ends after the callback, and lets later work see the commit', async () => {
    let unawaited: Promise<unknown> | undefined;
    let later: Promise<unknown> | undefined;
    await source.optimisticTransaction((manager, writes) => {
      unawaited = manager.query('SELECT random()');
      later = unawaited.then(() => new Promise(setImmediate)).then(() => codesOf(source));
      writes.add(order('a'));
    });
    expect(await unawaited).toHaveLength(1);
    expect(await later).toEqual(['a']);
    expect(statsOf(source)).toEqual({ attempts: 1, conflicts: 0, locked: 0 });
  });

  describe('takes the lock', () => {
    it('after two conflicts on one read, as with random()', async () => {
      await increment(
        undefined,
        async (manager) => (await manager.query('SELECT random() % 1e9 AS r'))[0].r,
      );
      expect(statsOf(source)).toEqual({ attempts: 3, conflicts: 2, locked: 1 });
    });

    it('after three conflicts on different reads', async () => {
      await increment(
        undefined,
        async (manager) =>
          (await manager.query('SELECT random(), ? AS r', [statsOf(source).attempts]))[0].r,
      );
      expect(statsOf(source)).toEqual({ attempts: 4, conflicts: 3, locked: 1 });
    });

    it('in later callbacks with that read, while its result keeps changing', async () => {
      // Use a whole number, because `(now + 1000) - now` can be rounded to less than 1000.
      const now = Math.ceil(performance.now());
      const clock = vi.spyOn(performance, 'now').mockReturnValue(now);
      onTestFinished(() => clock.mockRestore());
      const contend = () => increment(interference(other, undefined, 2));
      const locks = async (work: () => Promise<unknown>): Promise<number> => {
        const { locked } = statsOf(source);
        await work();
        return statsOf(source).locked - locked;
      };
      const read = (id: number) =>
        locks(() => source.optimisticTransaction((manager) => balanceOf(manager, id)));

      await contend();
      for (let at = 0; at < 5; at++) expect(await locks(increment)).toBe(1);
      expect(await read(2)).toBe(0);
      expect([await read(1), await read(1), await read(1), await read(1), await read(1)]).toEqual([
        1, 1, 1, 1, 0,
      ]);

      await contend();
      clock.mockReturnValue(performance.now() + 1000);
      expect(await locks(increment)).toBe(0);
    });

    it.each<[string, (manager: EntityManager) => Promise<unknown>]>([
      ['a large read', (manager) => manager.query('SELECT zeroblob(100000)')],
      [
        'many reads',
        (manager) => Promise.all(Array.from({ length: 101 }, () => manager.query('SELECT 1'))),
      ],
      [
        'a stream',
        async (manager) => (await manager.createQueryBuilder(Account, 'a').stream()).toArray(),
      ],
      ['a batch that reads', () => source.batch([{ sql: BALANCE }])],
      ['a read transaction', () => source.readTransaction((manager) => manager.count(Order))],
      ['a pragma', (manager) => manager.query('PRAGMA user_version')],
    ])('for %s, and checks the earlier reads', async (_, read) => {
      const interfere = interference(other);
      const result = await source.optimisticTransaction(async (manager, writes) => {
        const balance = await balanceOf(manager);
        await interfere();
        await read(manager);
        writes.add(setBalance(balance + 1));
        return balance + 1;
      });
      expect([result, statsOf(source)]).toEqual([111, { attempts: 2, conflicts: 1, locked: 2 }]);
    });

    it('for a slow read', async () => {
      await intercepting(async (sql, run) => {
        if (sql === BALANCE) {
          const clock = vi.spyOn(performance, 'now').mockReturnValue(performance.now() + 300);
          onTestFinished(() => clock.mockRestore());
        }
        return run();
      });
      await increment(undefined, async (manager) => (await manager.query(BALANCE))[0].balance);
      expect(statsOf(source)).toEqual({ attempts: 1, conflicts: 0, locked: 1 });
    });

    it.each(['query', 'stream'])('before a %s of a query runner from outside', async (kind) => {
      await using runner = source.createQueryRunner();
      const write = () => inRootContext(() => source.batch([order('a')], { deadlineMs: 50 }));
      await increment(
        () => expect(write()).rejects.toMatchObject({ code: 'TIMEOUT' }),
        async () =>
          (
            await (kind === 'query'
              ? runner.query(BALANCE)
              : (await runner.stream(BALANCE)).toArray())
          )[0].balance,
      );
      expect(statsOf(source)).toEqual({ attempts: 1, conflicts: 0, locked: 1 });
    });

    it.each([true, false])(
      'with sharedCommit: %s, as the caller has chosen',
      async (sharedCommit) => {
        const { engine: inner } = source.driver;
        const acquire = inner.acquire.bind(inner);
        const seen: unknown[] = [];
        vi.spyOn(inner, 'acquire').mockImplementation(async (options) => {
          const connection = await acquire(options);
          const begin = connection.begin.bind(connection);
          connection.begin = (mode, given) => (seen.push(given?.sharedCommit), begin(mode, given));
          return connection;
        });
        await source.withOptions({ sharedCommit }, () =>
          increment(
            undefined,
            async (manager) => (await manager.query('SELECT random() % 1e9 AS r'))[0].r,
          ),
        );
        await source.optimisticTransaction((manager) => manager.insert(Order, { code: 'a' }), {
          sharedCommit,
        });
        expect(seen).toEqual([sharedCommit, sharedCommit]);
      },
    );
  });

  describe('rejects after one attempt', () => {
    const failure = async (
      ...call: Parameters<DqliteDataSource['optimisticTransaction']>
    ): Promise<unknown> => {
      const error = await source.optimisticTransaction(...call).then(
        () => 'committed',
        (thrown: unknown) => thrown,
      );
      expect(statsOf(source).attempts).toBe(1);
      return error;
    };

    it("with the callback's error if its reads are unchanged", async () => {
      const refusal = new Error('Sold out');
      const error = await failure(async (manager, writes) => {
        await balanceOf(manager);
        writes.add(order('a'));
        throw refusal;
      });
      expect(error).toBe(refusal);
      expect(await codesOf(source)).toEqual([]);
    });

    it.each([
      ['CONSTRAINT', order('a')],
      ['CONSTRAINT', order('a', 'ROLLBACK')],
      ['UNEXPECTED_ROW_COUNT', debit(99)],
      ['SQL', { sql: 'DELETE FROM missing' }],
    ])('with the error %s and the index of a failed write', async (code, statement) => {
      const error = await failure(async (manager, writes) => {
        await Promise.all([balanceOf(manager, 1), balanceOf(manager, 2)]);
        writes.add(order('a'));
        writes.add(statement);
      });
      expect(error).toMatchObject({
        code,
        statementIndex: 1,
        message: expect.stringContaining('index 1'),
      });
      expect(await codesOf(source)).toEqual([]);
    });

    it('with the error of a failed read', async () => {
      const error = await failure(async (manager) => {
        await balanceOf(manager);
        await manager.query('SELECT missing');
      });
      expect([error, statsOf(source).locked]).toMatchObject([{ code: 'SQL' }, 0]);
    });

    it('with READ_NOT_RETRIED, even if an earlier read has changed', async () => {
      await intercepting(async (sql, run) => {
        if (sql === BALANCE) throw new DqliteError('READ_NOT_RETRIED', { address: 'a' });
        return run();
      });
      const error = await failure(async (manager) => {
        await balanceOf(manager);
        await interference(other)();
        await manager.query(BALANCE);
      });
      expect(error).toMatchObject({ code: 'READ_NOT_RETRIED' });
    });

    it('with an unknown outcome, even with the option idempotent', async () => {
      await intercepting(async (sent, run) => {
        const result = await run();
        if (Array.isArray(sent))
          throw new DqliteError('OUTCOME_UNKNOWN', { address: 'a', reason: 'b' });
        return result;
      });
      const options = { idempotent: true, deadlineMs: 5000 };
      const error = await failure(
        async (manager, writes) => writes.add(setBalance((await balanceOf(manager)) + 1)),
        options,
      );
      expect([error, await balanceOf(source.manager)]).toMatchObject([
        { code: 'OUTCOME_UNKNOWN' },
        11,
      ]);
    });

    it('with FAILED_AFTER_COMMIT if an entity cannot be completed', async () => {
      const error = await failure((manager, writes) =>
        writes.add(insertOrder(manager, Object.freeze({ code: 'a' }))),
      );
      expect([error, await codesOf(source)]).toMatchObject([
        { code: 'FAILED_AFTER_COMMIT' },
        ['a'],
      ]);
    });

    it('if a subscriber rejects the commit', async () => {
      const veto = new Error('No');
      subscribe(source, { beforeTransactionCommit: () => Promise.reject(veto) });
      expect(await failure((_, writes) => writes.add(order('a')))).toBe(veto);
      expect(await codesOf(source)).toEqual([]);
    });

    it('if the signal aborts during the callback', async () => {
      const abort = new AbortController();
      const error = await failure(
        async (manager, writes) => {
          writes.add(setBalance((await balanceOf(manager)) + 1));
          abort.abort();
        },
        { signal: abort.signal },
      );
      expect([error, await balanceOf(source.manager)]).toMatchObject([{ code: 'ABORTED' }, 10]);
    });

    it.each(['an added', 'a direct'])(
      'if the deadline passes while %s write waits for the lock',
      async (kind) => {
        await using holder = source.createQueryRunner();
        await holder.startTransaction();
        const error = await failure(
          async (manager, writes) => {
            await balanceOf(manager);
            if (kind === 'an added') writes.add(order('a'));
            else await manager.insert(Order, { code: 'a' }).catch(ignore);
          },
          { deadlineMs: 300 },
        );
        expect(error).toMatchObject({ code: 'TIMEOUT' });
      },
    );
  });

  it('retries after a failure that had no effect', async () => {
    let failures = 1;
    await intercepting((sent, run) => {
      if (Array.isArray(sent) && sent.length === 2 && failures-- > 0)
        throw new DqliteError('LEADERSHIP_LOST', { address: 'a' });
      return run();
    });
    expect(await increment()).toBe(11);
    expect(statsOf(source)).toEqual({ attempts: 2, conflicts: 0, locked: 0 });
  });

  it('does not call the callback after an abort', async () => {
    await increment();
    const callback = vi.fn<() => void>();
    await expect(
      source.optimisticTransaction(callback, { signal: AbortSignal.abort() }),
    ).rejects.toMatchObject({ code: 'ABORTED' });
    expect(callback).not.toHaveBeenCalled();
  });

  it('has a span for each attempt', async () => {
    const interfere = interference(other);
    await inSpan('request', () => increment(() => inRootContext(interfere)));
    const attempt = (error: string, end: string) => [
      '  TRANSACTION',
      '    BEGIN',
      '    SELECT account',
      `    UPDATE account${error}`,
      `    ${end}`,
    ];
    expect(spans.tree()).toEqual([
      'request',
      ...attempt(' UNEXPECTED_ROW_COUNT', 'ROLLBACK'),
      ...attempt('', 'COMMIT'),
    ]);
  });
});
