/** Contract: no statement of a batch runs after an error, a missed expectation or a changed read. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { lossyLink, type LossyLink } from '../../src/client/lossy-link.fixture.js';
import { startCluster, type TestCluster } from '../../src/client/node.fixture.js';
import { DqliteEngine } from '../../src/engine/dqlite-engine.js';
import { SqliteEngine } from '../../src/engine/sqlite/sqlite-engine.js';
import { DqliteDataSource } from '../../src/typeorm/data-source.js';
import type { Dial } from '../../src/values.js';
import { Account, debit, Order, order } from './batch.fixture.js';
import { codesOf } from './optimistic.fixture.js';

const MISSED = 'UNEXPECTED_ROW_COUNT';
const FOREVER = 'WITH n(i) AS (SELECT 1 UNION ALL SELECT i FROM n)';
/** If one of these runs, its call times out. */
const ENDLESS = {
  read: { sql: `${FOREVER} SELECT count(*) FROM n` },
  write: { sql: `${FOREVER} UPDATE account SET balance = (SELECT count(*) FROM n)` },
};
const FAILURES: Record<string, [statement: object, code: string]> = {
  'too few rows': [debit(11), MISSED],
  'too many rows': [{ ...debit(1), expectAffected: 0 }, MISSED],
  'too many returned rows': [
    { sql: 'UPDATE account SET balance = 0 RETURNING id', expectAffected: 0 },
    MISSED,
  ],
  'a constraint error': [{ sql: 'INSERT INTO account (id, balance) VALUES (1, 0)' }, 'CONSTRAINT'],
  'a failed read': [{ sql: "SELECT json('{')" }, 'SQL'],
};

let cluster: TestCluster;
let link: LossyLink;
let databases = 0;

beforeAll(async () => {
  cluster = await startCluster(1);
  link = await lossyLink();
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  await link[Symbol.asyncDispose]();
});

/** Misspells the pragma that identifies the pinned engine, so that the client treats the node as another build. */
const dialOtherBuild: Dial = async (address, signal) => {
  const stream = await link.dial(address, signal);
  const write = stream.write.bind(stream);
  stream.write = (chunk: Buffer) => {
    const text = chunk.toString('latin1').replace('microcluster_ext', 'microcluster_EX_');
    return write(Buffer.from(text, 'latin1'));
  };
  return stream;
};

const dqlite = (dial: Dial, groupCommit: boolean) =>
  new DqliteEngine({
    client: cluster.client({ dial, groupCommit, database: `d${++databases}`, deadlineMs: 3000 }),
  });
const outcomeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'ok',
    ({ code, statementIndex }) => [code, statementIndex],
  );

describe.each([
  ['the embedded engine', () => new SqliteEngine({ file: ':memory:', deadlineMs: 3000 })],
  ['the pinned engine', () => dqlite(link.dial, false)],
  ['the pinned engine with group commit', () => dqlite(link.dial, true)],
  ['another build', () => dqlite(dialOtherBuild, false)],
  ['another build with group commit', () => dqlite(dialOtherBuild, true)],
])('a batch on %s', (name, createEngine) => {
  let source: DqliteDataSource;

  beforeAll(async () => {
    const options = { entities: [Account, Order], synchronize: true, engine: createEngine() };
    source = await new DqliteDataSource(options).initialize();
    return () => source.destroy();
  });
  beforeEach(async () => {
    await source.batch([
      { sql: 'DELETE FROM orders' },
      { sql: 'REPLACE INTO account (id, balance) VALUES (1, 10)' },
    ]);
  });

  describe.each(Object.entries(FAILURES))('stops after %s', (_, [failing, code]) => {
    it.each(Object.entries(ENDLESS))('before a %s', async (_, endless) => {
      const run = () => outcomeOf(source.batch([order('a'), failing, endless]));
      expect([await run(), await source.transaction(run)]).toEqual([
        [code, 1],
        [code, 1],
      ]);
      expect(await codesOf(source)).toEqual([]);
    });

    it('before a statement that would end the enclosing transaction', async () => {
      await source.transaction(async () => {
        await source.batch([order('a')]);
        await outcomeOf(source.batch([failing, order('a', 'ROLLBACK')]));
      });
      expect(await codesOf(source)).toEqual(['a']);
    });

    it("and is undone before another caller's write", async () => {
      const endlessOnItsRow = {
        sql: `WITH n(i) AS (SELECT 1 FROM orders WHERE code = 'a' UNION ALL SELECT i FROM n)
              INSERT INTO orders (code) SELECT count(*) FROM n`,
      };
      const outcomes = await Promise.all(
        [[order('first')], [order('a'), failing], [endlessOnItsRow]].map((statements) =>
          outcomeOf(source.batch(statements)),
        ),
      );
      expect(outcomes).toEqual(['ok', [code, 1], 'ok']);
      expect(await codesOf(source)).toEqual(['first', '0']);
    });
  });

  it('stops after an error if it only reads', async () => {
    const batch = source.batch([{ sql: "SELECT json('{')" }, ENDLESS.read]);
    expect(await outcomeOf(batch)).toEqual(['SQL', 0]);
  });

  it('adds the row counts of the parts of one statement', async () => {
    const insert = (code: string, expectAffected: number) => {
      const rows = [{ code: `${code}1` }, { id: 1000, code: `${code}2` }];
      return {
        query: source.createQueryBuilder().insert().into(Order).values(rows),
        expectAffected,
      };
    };
    expect(await outcomeOf(source.batch([insert('a', 1), ENDLESS.write]))).toEqual([MISSED, 0]);
    expect(await outcomeOf(source.batch([insert('b', 2), debit(1)]))).toBe('ok');
  });

  /** Runs `repeated` with the rows of `sql` as its expectation, and then `next`. */
  async function check(sql: string, repeated: string, next: { sql: string }): Promise<unknown> {
    const { engine } = source.driver;
    const { rows } = await engine.run(sql);
    const read = { sql: repeated, parameters: [], expectRows: rows };
    return outcomeOf(engine.batch([read, { parameters: [], ...next }]));
  }
  const many = (value: string) =>
    `WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 900) SELECT i, ${value} FROM n`;
  const VALUES = `NULL 0 1 -1 1.5 9e999 9007199254740993 9007199254740992 9007199254740992.0
    '' '1' 'a' 'A' 'ä' 'abcdefgh' x'' x'61' x'6100'`
    .split(/\s+/)
    .concat("CAST(x'ff' AS TEXT)");
  const RESULTS = [
    ...VALUES.map((value) => `SELECT ${value}`),
    'SELECT 1 WHERE 0',
    'VALUES (1), (2)',
    'VALUES (2), (1)',
    'VALUES (1, 2)',
    `SELECT ${VALUES.slice(0, -1).join()}`,
    many('1'),
    many('i < 900'),
  ];

  it('continues after a read with the expected rows', async () => {
    const pairs = [...RESULTS.map((sql) => [sql, sql]), ['SELECT 1', 'SELECT 1.0']];
    for (const [sql, repeated] of pairs)
      expect([sql, await check(sql, repeated, debit(0))]).toEqual([sql, 'ok']);
  });

  it('stops after a read with other rows', async () => {
    // Each result is compared with its neighbors, which are the most similar ones.
    for (const [at, sql] of RESULTS.entries()) {
      for (const repeated of [RESULTS.at(at - 1), RESULTS[at + 1] ?? 'SELECT 1']) {
        const outcome = await check(sql, repeated, at % 2 ? ENDLESS.read : ENDLESS.write);
        expect([sql, repeated, outcome]).toEqual([sql, repeated, [MISSED, -1]]);
      }
    }
  });

  it.runIf(name.includes('pinned'))('takes as many round trips with expectations', async () => {
    const roundTripsOf = async (statements: object[]): Promise<number> => {
      const before = link.roundTrips();
      await outcomeOf(source.batch(statements));
      return link.roundTrips() - before;
    };
    const statements = [debit(0), debit(0), debit(0), debit(11), debit(0)];
    await roundTripsOf(statements);
    expect(await roundTripsOf(statements)).toBe(3);
  });

  it.runIf(name.includes('pinned'))(
    'waits only once for rows that the node cannot compare',
    async () => {
      const read = { sql: "SELECT CAST(x'ff' AS TEXT)", parameters: [], expectRows: [['\uFFFD']] };
      const statements = [read, ...Array.from({ length: 20 }, () => debit(0))];
      await source.driver.engine.batch(statements);
      const before = link.roundTrips();
      await source.driver.engine.batch(statements);
      expect(link.roundTrips() - before).toBe(4);
    },
  );
});
