/** The OpenTelemetry spans of statements, batches and transactions. */
import { SpanKind, SpanStatusCode } from '@opentelemetry/api';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { inSpan, recordSpans } from '../../src/spans.fixture.js';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { TRANSACTION_IDLE_TIMEOUT_MS } from '../../src/typeorm/transactions/idle-timeout-connection.js';
import { Account, debit, Order, order } from './batch.fixture.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

const ignore = (): void => undefined;

describe.each(ENGINES)('the spans on $name', (engine) => {
  const databases = databasesOn(engine);
  const spans = recordSpans();
  let source: DqliteDataSource;
  const request = <T>(work: () => Promise<T>) => inSpan('request', work);
  const add = (code: string) => source.query('INSERT INTO orders (code) VALUES (?)', [code]);

  beforeEach(async () => {
    source = await databases.open({ entities: [Account, Order] });
    await source.manager.insert(Account, { id: 1, balance: 10 });
  });

  it('omit the work outside a trace', async () => {
    await source.transaction(() => add('a'));
    await source.batch([order('b')]);
    expect(spans.tree()).toEqual([]);
  });

  it.each(['onStart', 'onEnd'])(
    'do not affect the work if a processor throws in %s',
    async (callback) => {
      spans.failIn(callback);
      await request(async () => {
        await add('a');
        await source.transaction(() => add('b'));
        await expect(source.transaction(() => Promise.reject(new Error('own')))).rejects.toThrow(
          'own',
        );
        await add('c');
      });
      expect(await source.manager.count(Order)).toBe(3);
    },
  );

  it('describe a statement', async () => {
    await request(() => add('a'));
    expect(spans.tree()).toEqual(['request', '  INSERT orders']);
    const [span] = spans.named('INSERT orders');
    expect(span?.kind).toBe(SpanKind.CLIENT);
    expect(span?.status.code).toBe(SpanStatusCode.UNSET);
    expect(span?.attributes).toEqual({
      'db.system.name': 'sqlite',
      'db.operation.name': 'INSERT',
      'db.query.summary': 'INSERT orders',
      'db.query.text': 'INSERT INTO orders (code) VALUES (?)',
    });
  });

  it('contain no value of a parameter, a literal or an error', async () => {
    await request(async () => {
      await source.manager.save(Order, { code: 'secret' });
      await source.manager.findBy(Account, { balance: 987_654 });
      await source.manager.createQueryBuilder(Account, 'a').limit(987_654).getMany();
      await source.batch([debit(0), { sql: "UPDATE orders SET state = 'secret'" }]);
      await expect(source.query('SELECT json_extract(?, ?)', ['{}', 'secret'])).rejects.toThrow(
        /secret/,
      );
    });
    expect(spans.tree().length).toBeGreaterThan(5);
    expect(spans.text()).not.toMatch(/secret|987654/);
  });

  it('record the code of a failure', async () => {
    await add('a');
    await request(() => add('a')).catch(ignore);
    expect(spans.named('INSERT orders')).toMatchObject([
      {
        status: { code: SpanStatusCode.ERROR },
        attributes: { 'error.type': 'CONSTRAINT', 'db.response.status_code': '2067' },
      },
    ]);
  });

  it('describe a batch as one operation', async () => {
    await request(async () => {
      await source.batch([debit(1), order('a')]);
      await source.batch([order('b'), order('c'), order('d')]);
      await source.batch([order('e')]);
      await source.batch([order('f'), debit(100)]).catch(ignore);
    });
    expect(spans.tree()).toEqual([
      'request',
      '  BATCH',
      '  BATCH INSERT orders',
      '  INSERT orders',
      '  BATCH UNEXPECTED_ROW_COUNT',
    ]);
    expect(spans.named('BATCH')[0]?.attributes).toMatchObject({
      'db.operation.name': 'BATCH',
      'db.operation.batch.size': 2,
      'db.query.text': expect.stringMatching(/^UPDATE account .*; INSERT OR ABORT INTO orders/),
    });
    expect(spans.named('BATCH INSERT orders')[0]?.attributes).toMatchObject({
      'db.operation.name': 'BATCH INSERT',
      'db.operation.batch.size': 3,
      'db.query.text': 'INSERT OR ABORT INTO orders (code) VALUES (?)',
    });
    expect(spans.named('INSERT orders')[0]?.attributes).not.toHaveProperty([
      'db.operation.batch.size',
    ]);
  });

  it("nest statements in their transaction, or in the application's own span", async () => {
    await request(() =>
      source.transaction(async (manager) => {
        await manager.count(Account);
        await source.transaction(() => add('a'));
        await Promise.all([inSpan('own', () => add('b')), add('c')]);
      }),
    );
    expect(spans.tree()).toEqual([
      'request',
      '  TRANSACTION',
      '    BEGIN',
      '    SELECT account',
      '    SAVEPOINT',
      '    INSERT orders',
      '    RELEASE',
      '    INSERT orders',
      '    COMMIT',
      '  own',
      '    INSERT orders',
    ]);
  });

  it('have the right parents when concurrent requests share commits', async () => {
    const names = Array.from({ length: 20 }, (_, at) => `request ${at}`);
    await Promise.all(
      names.map((name) =>
        inSpan(name, async () => {
          await add(name);
          await source.transaction(() => source.query('DELETE FROM account'));
        }),
      ),
    );
    expect(spans.tree()).toEqual(
      names.flatMap((name) => [
        name,
        '  INSERT orders',
        '  TRANSACTION',
        '    BEGIN',
        '    DELETE account',
        '    COMMIT',
      ]),
    );
  });

  describe('end a transaction', () => {
    const begin = async () => {
      const runner = source.createQueryRunner();
      onTestFinished(() => runner.release());
      await runner.startTransaction();
      return runner;
    };

    it('that is rolled back', async () => {
      await request(() => source.transaction(() => Promise.reject(new Error()))).catch(ignore);
      expect(spans.tree()).toEqual(['request', '  TRANSACTION', '    BEGIN', '    ROLLBACK']);
    });

    it('that only reads', async () => {
      await request(() => source.readTransaction(async () => undefined));
      expect(spans.tree()).toEqual(['request', '  TRANSACTION', '    BEGIN', '    COMMIT']);
    });

    it('whose runner is released', async () => {
      await request(async () => (await begin()).release());
      expect(spans.tree()).toEqual(['request', '  TRANSACTION', '    BEGIN']);
    });

    it('that does not get the write lock', async () => {
      await begin();
      await request(() => source.withOptions({ deadlineMs: 20 }, begin)).catch(ignore);
      expect(spans.tree()).toEqual(['request', '  TRANSACTION TIMEOUT']);
    });

    it('whose commit fails', async () => {
      await source.query(
        'CREATE TABLE child (id REFERENCES account DEFERRABLE INITIALLY DEFERRED)',
      );
      await request(() =>
        source.transaction(() => source.query('INSERT INTO child VALUES (2)')),
      ).catch(ignore);
      expect(spans.tree()).toEqual(
        expect.arrayContaining(['  TRANSACTION CONSTRAINT', '    COMMIT CONSTRAINT']),
      );
      expect(spans.tree().join()).not.toContain('(open)');
    });

    it('that the application forgets', async () => {
      vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
      onTestFinished(() => void vi.useRealTimers());
      await request(begin);
      vi.advanceTimersByTime(TRANSACTION_IDLE_TIMEOUT_MS);
      vi.useRealTimers();
      await expect
        .poll(spans.tree)
        .toEqual(['request', '  TRANSACTION', '    BEGIN', '    ROLLBACK']);
    });
  });

  it('cover a stream until it ends, fails or is destroyed', async () => {
    const endless =
      'WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT i FROM n';
    await request(async () => {
      const runner = source.createQueryRunner();
      await (await runner.stream('SELECT * FROM account')).toArray();
      await (await runner.stream('SELECT * FROM missing')).toArray().catch(ignore);
      await (await runner.stream(endless)).some(() => true);
      await runner.release();
    });
    await expect
      .poll(spans.tree)
      .toEqual(['request', '  SELECT account', '  SELECT missing SQL', '  SELECT n']);
  });
});
