/** `dataSource.batch()` with group commit, through a proxy that counts round trips and loses messages. */
import * as fc from 'fast-check';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { lossyLink, type LossyLink } from '../../src/client/lossy-link.fixture.js';
import { startCluster, type TestCluster } from '../../src/client/node.fixture.js';
import { DqliteEngine } from '../../src/engine/dqlite-engine.js';
import { SqliteEngine } from '../../src/engine/sqlite/sqlite-engine.js';
import { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { casesOf } from '../fuzz/cases.fixture.js';
import { Account, debit, Order, order } from './batch.fixture.js';

const OPTIONS = { entities: [Account, Order], synchronize: true };
const MISSED = 'UNEXPECTED_ROW_COUNT';

let cluster: TestCluster;
let link: LossyLink;
let source: DqliteDataSource;
let databases = 0;

beforeAll(async () => {
  cluster = await startCluster(1);
  link = await lossyLink();
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  await link[Symbol.asyncDispose]();
});
beforeEach(async () => {
  const client = cluster.client({
    groupCommit: true,
    dial: link.dial,
    database: `d${++databases}`,
  });
  source = await new DqliteDataSource({
    ...OPTIONS,
    engine: new DqliteEngine({ client }),
  }).initialize();
  // Registers the client, and caches the schema.
  await source.batch([
    { sql: 'INSERT INTO account (id, balance) VALUES (1, 10)' },
    { sql: 'SELECT * FROM account' },
  ]);
  return () => source.destroy();
});

const times = <T>(length: number, make: (at: number) => T): T[] =>
  Array.from({ length }, (_, at) => make(at));
const outcomeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'ok',
    ({ code }) => code,
  );
const buy = (code: unknown, price = 1) =>
  outcomeOf(source.batch([debit(price), order(String(code))]));
const valueOf = async (sql: string): Promise<number> =>
  (await source.query(`SELECT (${sql}) AS value`))[0].value;
const commits = () => valueOf('SELECT number FROM core_commits');
const orders = () => valueOf('SELECT count(*) FROM orders');

async function roundTripsOf(work: () => Promise<unknown>): Promise<number> {
  const before = link.roundTrips();
  await work();
  return link.roundTrips() - before;
}

describe('the round trips of a batch', () => {
  const mixed = (run: number) =>
    times(8, (at) => [
      {
        sql: `UPDATE account SET balance = ${at} RETURNING id`,
        expectAffected: 1,
      },
      { sql: `SELECT *, ${at} FROM account` },
      source.createQueryBuilder(Account, `a${at}`),
      source
        .createQueryBuilder()
        .insert()
        .into(Order)
        .values([{ code: `${run}a${at}` }, { code: `${run}b${at}` }]),
    ]).flat();

  it('are BEGIN, the statements and COMMIT, and one more to prepare them', async () => {
    const counts = [];
    for (const code of 'abc') counts.push(await roundTripsOf(() => buy(code)));
    expect(counts).toEqual([3, 4, 3]);
  });

  it('are one in a transaction, and one if it only reads', async () => {
    expect(
      await roundTripsOf(() => source.batch(times(9, (at) => ({ sql: `SELECT ${at}` })))),
    ).toBe(1);
    // The proxy may already have seen the RELEASE, which the client does not wait for.
    expect(await source.transaction(() => roundTripsOf(() => buy('a')))).toBeLessThanOrEqual(2);
  });

  it.each(['alone', 'nested'])(
    'do not grow with reads, RETURNING and builders: %s',
    async (mode) => {
      for (const run of [1, 2, 3]) {
        const count = () => roundTripsOf(() => source.batch(mixed(run)));
        // Schema lookups, preparing and the probe for RETURNING precede the 32 statements.
        expect(await (mode === 'alone' ? count() : source.transaction(count))).toBeLessThanOrEqual(
          12,
        );
      }
    },
  );

  it('are shared by buyers of an item that sells out', async () => {
    const count = await roundTripsOf(async () => {
      expect(await Promise.all(times(60, buy))).toEqual(
        times(60, (at) => (at < 10 ? 'ok' : MISSED)),
      );
    });
    expect(count).toBe(3);
    expect(await orders()).toBe(10);
  });
});

describe('concurrent batches', () => {
  it('share a commit with single statements, which do not see a failed batch', async () => {
    const { sql, parameters } = order('a');
    for (const code of 'xy') await source.query(sql, [code]);
    const before = await commits();
    const held = link.hold();
    const first = buy('first');
    const release = await held;
    const calls = [buy('a', 99), buy('b')];
    await expect.poll(() => source.driver.engine.stats.waitingWriters).toBe(2);
    calls.push(outcomeOf(source.query(sql, parameters)), buy('a'));
    release();

    expect(await Promise.all([first, ...calls])).toEqual(['ok', MISSED, 'ok', 'ok', 'CONSTRAINT']);
    expect((await commits()) - before).toBe(2);
  });

  it("leave the connection's settings unchanged", async () => {
    await Promise.all(times(3, buy));
    expect(await source.query('PRAGMA temp_store')).toEqual([{ temp_store: 0 }]);
  });

  it.each([0, 1])('outlast an endless batch that times out at position %i', async (position) => {
    const sql =
      'WITH n(i) AS (SELECT 1 UNION ALL SELECT i FROM n) UPDATE account SET balance = (SELECT count(*) FROM n)';
    const endless = () => outcomeOf(source.batch([order('x'), { sql }], { deadlineMs: 500 }));
    const outcomes = await Promise.all(times(3, (at) => (at === position ? endless() : buy(at))));
    expect(outcomes.toSpliced(position, 1)).toEqual(['ok', 'ok']);
    expect(await orders()).toBe(2);
  });

  it('are not affected by a deferred constraint of another', async () => {
    await source.query('CREATE TABLE late (id REFERENCES account DEFERRABLE INITIALLY DEFERRED)');
    const late = () => outcomeOf(source.batch([debit(1), { sql: 'INSERT INTO late VALUES (7)' }]));
    expect(await Promise.all([buy('a'), late(), buy('b')])).toEqual(['ok', 'CONSTRAINT', 'ok']);
    expect(await valueOf('SELECT balance FROM account')).toBe(8);
  });

  it('fail on a deferred constraint that a later batch satisfies, and still resolve a lost response', async () => {
    await source.query('CREATE TABLE late (id REFERENCES account DEFERRABLE INITIALLY DEFERRED)');
    const run = (...all: string[]) => outcomeOf(source.batch(all.map((sql) => ({ sql }))));
    const [child, parent] = [
      'INSERT INTO late VALUES (7)',
      'REPLACE INTO account VALUES (7, 0, NULL)',
    ];
    const lost = link.lose('response');

    const outcomes = await Promise.all([buy('a'), run(child), run(parent), run(child, parent)]);

    await lost;
    expect(outcomes).toEqual(['ok', 'CONSTRAINT', 'ok', 'ok']);
    expect([await orders(), await valueOf('SELECT count(*) FROM late')]).toEqual([1, 1]);
  });

  it.each([
    ['request', 1],
    ['response', 1],
    ['request', 12],
    ['response', 12],
  ] as const)(
    'take effect once if the %s of COMMIT is lost, with %i callers',
    async (loss, callers) => {
      const lost = link.lose(loss);
      expect(await Promise.all(times(callers, buy))).toEqual(
        times(callers, (at) => (at < 10 ? 'ok' : MISSED)),
      );
      await lost;
      expect(await orders()).toBe(Math.min(callers, 10));
    },
  );

  it('have an unknown outcome only for the caller that aborts during COMMIT', async () => {
    const abort = new AbortController();
    const held = link.hold();
    const aborted = outcomeOf(source.batch([order('a')], { signal: abort.signal }));
    const other = buy('b');
    const release = await held;
    abort.abort();
    release();
    expect([await aborted, await other]).toEqual(['OUTCOME_UNKNOWN', 'ok']);
  });
});

describe('concurrent optimistic transactions', () => {
  const place = (code: unknown) =>
    source.optimisticTransaction(async (manager, writes) => {
      const exists = await manager.existsBy(Order, { code: String(code) });
      if (!exists) writes.add(order(String(code)));
      return exists ? 'exists' : 'placed';
    });

  it('share commits, in which a conflict undoes only its own writes', async () => {
    await place('first');
    const before = await commits();
    const outcomes = await Promise.all(times(20, (at) => place(at % 16)));
    expect(outcomes.filter((it) => it === 'placed')).toHaveLength(16);
    expect(await orders()).toBe(17);
    expect((await commits()) - before).toBeLessThan(16);
  });

  it.each(['request', 'response'] as const)(
    'take effect once if the %s of COMMIT is lost',
    async (loss) => {
      const lost = link.lose(loss);
      expect(await Promise.all(times(5, place))).toEqual(times(5, () => 'placed'));
      await lost;
    },
  );
});

interface Plain {
  sql: string;
  parameters?: unknown[];
  expectAffected?: number | undefined;
}

/** The reference: an interactive transaction. @returns the results, or the error's code and index */
function oneByOne(reference: DqliteDataSource, statements: readonly Plain[]): Promise<unknown> {
  const results: unknown[] = [];
  return reference
    .transaction(async ({ queryRunner }) => {
      for (const { sql, parameters, expectAffected } of statements) {
        const result = await queryRunner?.query(sql, parameters, true);
        if (expectAffected !== undefined && result?.affected !== expectAffected)
          throw Object.assign(new Error('missed'), { code: MISSED });
        results.push(result);
      }
      return results;
    })
    .catch(({ code }) => [code, results.length]);
}

it('gives concurrent batches the results of sequential transactions', async () => {
  const STATE =
    'SELECT id, balance FROM account UNION ALL SELECT id, code FROM orders ORDER BY 1, 2';
  const code = fc.constantFrom(...'abcde');
  const expectAffected = fc.constantFrom(undefined, 0, 1);
  const statement = fc.oneof(
    {
      weight: 30,
      arbitrary: fc.integer({ min: -6, max: 9 }).map((amount): Plain => debit(amount)),
    },
    {
      weight: 20,
      arbitrary: fc
        .tuple(code, fc.constantFrom('ABORT', 'FAIL', 'REPLACE'))
        .map((it) => order(...it)),
    },
    {
      weight: 20,
      arbitrary: fc.record({
        sql: fc.constant('DELETE FROM orders WHERE code = ?'),
        parameters: fc.tuple(code),
        expectAffected,
      }),
    },
    { weight: 10, arbitrary: fc.constant({ sql: STATE }) },
    { weight: 1, arbitrary: code.map((it) => order(it, 'ROLLBACK')) },
    { weight: 1, arbitrary: fc.constant({ sql: 'SELECT missing' }) },
  );
  const engine = new SqliteEngine({ file: ':memory:' });
  const reference = await new DqliteDataSource({ ...OPTIONS, engine }).initialize();
  const batches = fc.array(fc.array(statement, { maxLength: 4 }), { maxLength: 30, size: 'max' });
  const property = fc.property(batches, async (generated) => {
    for (const one of [source, reference]) {
      await one.query('DELETE FROM orders');
      await one.query('DELETE FROM sqlite_sequence');
      await one.query('REPLACE INTO account (id, balance) VALUES (1, 10)');
    }
    const all = generated.map((statements) => [...statements, debit(0)]);
    // The batches queue up in a known order behind an open transaction.
    const blocker = await source.driver.engine.acquire({ write: true });
    const calls = [];
    for (const statements of all) {
      calls.push(source.batch(statements).catch((error) => [error.code, error.statementIndex]));
      await expect
        .poll(() => source.driver.engine.stats.waitingWriters, { interval: 0 })
        .toBe(calls.length);
    }
    await blocker.release();
    const actual = await Promise.all(calls);
    for (const [at, statements] of all.entries())
      expect(actual[at]).toEqual(await oneByOne(reference, statements));
    expect(await source.query(STATE)).toEqual(await reference.query(STATE));
  });
  await fc.assert(property, casesOf(0.2)).finally(() => reference.destroy());
}, 120_000);
