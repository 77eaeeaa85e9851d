/** Group commit on real nodes. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { DqliteError } from '../../errors/index.js';
import type { SqlParameter } from '../../values.js';
import type { DqliteClient, DqliteClientOptions, ExecResult } from '../index.js';
import { lossyLink, type LossyLink } from '../lossy-link.fixture.js';
import { startCluster, type TestCluster } from '../node.fixture.js';

const INSERT = 'INSERT INTO t (k, v) VALUES (?, ?)';

let cluster: TestCluster;
let link: LossyLink;
let client: DqliteClient;

async function begin(size: number, options?: Partial<DqliteClientOptions>): Promise<void> {
  cluster = await startCluster(size);
  link = await lossyLink();
  client = cluster.client({ groupCommit: true, dial: link.dial, ...options });
  await client.exec('CREATE TABLE t (k UNIQUE, v)');
  // A statement is prepared on its second use, and can be batched from then on.
  for (const k of ['first', 'second']) await client.exec(INSERT, [k, null]);
}

beforeEach(() => begin(1));
afterEach(async () => {
  await cluster[Symbol.asyncDispose]();
  await link[Symbol.asyncDispose]();
});

const insertAll = (keys: readonly SqlParameter[]): Promise<PromiseSettledResult<ExecResult>[]> =>
  Promise.allSettled(keys.map((key) => client.exec(INSERT, [key, 'v'])));
const keysOf = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, i) => `${prefix}${i}`);
/** The outcome of each write: `ok`, or its error code. */
const outcomesOf = (results: readonly PromiseSettledResult<unknown>[]): string[] =>
  results.map((result) =>
    result.status === 'fulfilled' ? 'ok' : (result.reason as DqliteError).code,
  );
const count = async (where: string): Promise<unknown> =>
  (await client.query(`SELECT count(*) FROM t WHERE ${where}`)).rows[0]?.[0];
/** The number of batches so far. */
const groups = async (): Promise<unknown> =>
  (await client.query('SELECT sum(number) FROM core_commits')).rows[0]?.[0];
/** Sends a first batch, so that the next COMMIT is not the client's registration. */
async function register(): Promise<void> {
  await Promise.all(keysOf('registered', 3).map((key) => client.exec(INSERT, [key, null])));
  // The client lingers for these writers to return. A statement that cannot be batched ends that wait.
  await client.transaction(async () => undefined);
}

describe('concurrent writes', () => {
  it('share transactions, and each has its own result', async () => {
    const results = await insertAll(keysOf('a', 200));

    const ids = results.map((result) => result.status === 'fulfilled' && result.value.lastInsertId);
    const { rows } = await client.query("SELECT rowid FROM t WHERE k LIKE 'a%' ORDER BY rowid");
    expect(ids).toEqual(rows.map(([id]) => id));
    expect(new Set(ids).size).toBe(200);
    expect(await groups()).toBeLessThanOrEqual(5);
  });

  it('are not batched if there is a single writer', async () => {
    for (const key of keysOf('a', 10)) await client.exec(INSERT, [key, 'v']);

    const { rows } = await client.query("SELECT 1 FROM sqlite_master WHERE name = 'core_commits'");
    expect(rows).toEqual([]);
  });

  it('linger for the writers of the previous batch, and are batched with them again', async () => {
    await insertAll(keysOf('a', 8));
    await client.exec(`CREATE TRIGGER noted AFTER INSERT ON t BEGIN
      UPDATE t SET v = (SELECT sum(number) FROM core_commits) WHERE k = new.k; END`);
    const areTogether = async (attempt: number): Promise<boolean> => {
      await insertAll(keysOf(`b${attempt}-`, 8));
      const first = client.exec(INSERT, [`c${attempt}-first`, null]);
      await new Promise(setImmediate);
      await Promise.all([first, insertAll(keysOf(`c${attempt}-`, 7))]);
      const { rows } = await client.query(
        `SELECT count(DISTINCT v) FROM t WHERE k LIKE 'c${attempt}-%'`,
      );
      return rows[0]?.[0] === 1;
    };
    // On a busy machine, the linger time may expire before the others arrive.
    const outcomes: boolean[] = [];
    while (!outcomes.includes(true) && outcomes.length < 50) {
      outcomes.push(await areTogether(outcomes.length));
    }
    expect(outcomes).toContain(true);
  });

  it('fail individually if they violate a constraint', async () => {
    const results = await insertAll(['a', 'b', 'first', 'a', 'c']);

    expect(outcomesOf(results)).toEqual(['ok', 'ok', 'CONSTRAINT', 'CONSTRAINT', 'ok']);
    expect(await count("k IN ('a', 'b', 'c')")).toBe(3);
    expect(await groups()).toBe(1);
  });

  it('are not affected by a write whose error aborts the transaction', async () => {
    await client.exec('CREATE TABLE u (k UNIQUE ON CONFLICT ROLLBACK)');
    const other = 'INSERT INTO u VALUES (?)';
    for (const k of [1, 2]) await client.exec(other, [k]);

    const results = await Promise.allSettled([
      ...keysOf('a', 5).map((key) => client.exec(INSERT, [key, 'v'])),
      ...[3, 1, 4, 2, 5].map((key) => client.exec(other, [key])),
      ...keysOf('b', 5).map((key) => client.exec(INSERT, [key, 'v'])),
    ]);

    const middle = ['ok', 'CONSTRAINT', 'ok', 'CONSTRAINT', 'ok'];
    expect(outcomesOf(results)).toEqual([
      ...Array(5).fill('ok'),
      ...middle,
      ...Array(5).fill('ok'),
    ]);
    expect(await count("k GLOB '[ab][0-9]'")).toBe(10);
    expect((await client.query('SELECT k FROM u ORDER BY k')).rows.flat()).toEqual([1, 2, 3, 4, 5]);
    expect(client.stats.retries).toBe(0);
  });

  it('are not affected by a write that violates a deferred constraint', async () => {
    await client.exec('CREATE TABLE p (id INTEGER PRIMARY KEY)');
    await client.exec('CREATE TABLE c (p REFERENCES p DEFERRABLE INITIALLY DEFERRED)');
    const child = 'INSERT INTO c VALUES (?)';
    for (const _ of [1, 2]) await client.exec(child, [null]);

    const results = await Promise.allSettled([
      ...keysOf('a', 5).map((key) => client.exec(INSERT, [key, 'v'])),
      client.exec(child, [42]),
    ]);

    expect(outcomesOf(results)).toEqual([...Array(5).fill('ok'), 'CONSTRAINT']);
    expect(await count("v = 'v'")).toBe(5);
  });

  it('fail on a deferred constraint that a later write satisfies', async () => {
    await register();
    const other = cluster.client();
    await other.exec('CREATE TABLE p (id INTEGER PRIMARY KEY)');
    await other.exec('CREATE TABLE c (p references p deferrable initially /* ! */ deferred)');
    const [parent, child] = ['INSERT INTO p VALUES (?)', 'INSERT INTO c VALUES (?)'];
    for (const sql of [parent, parent, child, child]) await client.exec(sql, [null]);

    const results = await Promise.allSettled(
      [41, 42, 43].flatMap((id) => [client.exec(child, [id]), client.exec(parent, [id])]),
    );

    expect(outcomesOf(results)).toEqual([1, 2, 3].flatMap(() => ['CONSTRAINT', 'ok']));
  });

  it('accept every type of value, and reject invalid parameters', async () => {
    const values = [null, 42, 2n ** 62n, 1.5, 'grüß dich 👋', Buffer.from([0, 255]), 'a\0b'];
    const results = await Promise.allSettled(
      values.map((value, i) => client.exec(INSERT, [`a${i}`, value])),
    );

    expect(outcomesOf(results)).toEqual([...Array(6).fill('ok'), 'INVALID_PARAMETER']);
    const { rows } = await client.query("SELECT v FROM t WHERE k LIKE 'a%' ORDER BY k");
    expect(rows.flat()).toEqual(values.slice(0, 6));
  });

  it('run alongside statements that cannot be batched', async () => {
    const results = await Promise.allSettled([
      ...keysOf('a', 5).map((key) => client.exec(INSERT, [key, 'v'])),
      client.exec('CREATE TABLE later (n)'),
      client.query("INSERT INTO t (k) VALUES ('returned') RETURNING k"),
      client.transaction((tx) => tx.exec(INSERT, ['within', 'v'])),
      client.exec(INSERT, ['too few']),
      client.exec('INSERT INTO nowhere VALUES (1)'),
      ...keysOf('b', 5).map((key) => client.exec(INSERT, [key, 'v'])),
    ]);

    const middle = ['ok', 'ok', 'ok', 'PARAMETER_COUNT', 'SQL'];
    expect(outcomesOf(results)).toEqual([
      ...Array(5).fill('ok'),
      ...middle,
      ...Array(5).fill('ok'),
    ]);
    expect(await count("v = 'v'")).toBe(11);
  });

  it('are not batched again with a statement that was slow', async () => {
    const slow = `INSERT INTO t (k) WITH RECURSIVE c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c WHERE n < ?)
      SELECT 'slow' || count(*) FROM c`;
    for (const n of [1, 2]) await client.exec(slow, [n]);
    const round = async (name: string, n: number): Promise<string[]> => {
      const order: string[] = [];
      const quick = insertAll(keysOf(name, 4)).then(() => order.push('quick'));
      await Promise.all([client.exec(slow, [n]).then(() => order.push('slow')), quick]);
      return order;
    };

    let order = await round('first', 1_000_000);
    expect(order).toEqual(['slow', 'quick']);
    // A fast machine needs more rows before the statement counts as slow.
    for (let n = 1_500_000; n < 100_000_000 && order[0] === 'slow'; n *= 2)
      order = await round(`after${n}`, n);
    expect(order).toEqual(['quick', 'slow']);
  });
});

describe('writes followed by a read', () => {
  const insertAndRead = async (
    key: string,
    sql: string,
    value: SqlParameter,
  ): Promise<unknown[]> => {
    const write = { sql: INSERT, parameters: [key, 'v'] };
    const [, read] = await client.batch([write, { sql, parameters: [value] }], {
      asOneWrite: true,
    });
    return read?.rows.flat() ?? [];
  };

  it('share transactions, and each read sees its own write and no later one', async () => {
    const read = 'SELECT k FROM t WHERE v = ? ORDER BY rowid';
    // Long keys, so that the later results arrive in several parts.
    const keys = keysOf('a'.repeat(200), 100);
    const results = await Promise.all(keys.map((key) => insertAndRead(key, read, 'v')));

    expect(results).toEqual(keys.map((_, at) => keys.slice(0, at + 1)));
    expect(await groups()).toBe(2);
  });

  it('fail individually and have no effect if the write or the read fails', async () => {
    const read = 'SELECT json(?)';
    for (const key of ['x', 'y']) await insertAndRead(key, read, '1');

    const results = await Promise.allSettled([
      insertAndRead('a0', read, '1'),
      insertAndRead('a1', read, '1'),
      insertAndRead('first', read, '1'),
      insertAndRead('a2', read, '{'),
      insertAndRead('a3', read, '1'),
    ]);

    expect(outcomesOf(results)).toEqual(['ok', 'ok', 'CONSTRAINT', 'SQL', 'ok']);
    const { rows } = await client.query("SELECT k FROM t WHERE k LIKE 'a%' ORDER BY k");
    expect(rows.flat()).toEqual(['a0', 'a1', 'a3']);
  });
});

describe('while the database is busy', () => {
  it('all writes wait, and those that time out have no effect', async () => {
    const other = await cluster.client().acquire();
    await other.begin();
    const cancel = new AbortController();
    const early = client.exec(INSERT, ['early', 'v'], { deadlineMs: 300 });
    const leaving = client.exec(INSERT, ['left', 'v'], { signal: cancel.signal });
    const short = client.exec(INSERT, ['short', 'v'], { deadlineMs: 300 });
    const others = insertAll(keysOf('a', 20));
    const canceled = Promise.allSettled([early, leaving, short]);
    await expect(short).rejects.toMatchObject({ code: 'TIMEOUT', outcome: 'not-executed' });
    cancel.abort();

    expect(outcomesOf(await canceled)).toEqual(['TIMEOUT', 'ABORTED', 'TIMEOUT']);
    await other.commit();
    await other.release();
    expect(outcomesOf(await others)).toEqual(Array(20).fill('ok'));
    expect(await count("k IN ('early', 'left', 'short')")).toBe(0);
  });
});

describe('when a response is delayed', () => {
  beforeEach(register);

  it('canceled writes get an unknown outcome, and the others complete', async () => {
    const held = link.hold();
    const cancel = new AbortController();
    const first = client.exec(INSERT, ['alone', 'v']);
    const leading = client.exec(INSERT, ['leads', 'v'], { signal: cancel.signal });
    const leaving = client.exec(INSERT, ['leaves', 'v'], { signal: cancel.signal });
    const staying = insertAll(keysOf('a', 5));
    const release = await held;
    cancel.abort();

    await expect(leading).rejects.toMatchObject({
      code: 'OUTCOME_UNKNOWN',
      cause: { code: 'ABORTED' },
    });
    await expect(leaving).rejects.toMatchObject({
      code: 'OUTCOME_UNKNOWN',
      cause: { code: 'ABORTED' },
    });
    release();
    expect(outcomesOf(await staying)).toEqual(Array(5).fill('ok'));
    await first;
    expect(await count("v = 'v'")).toBe(8);
  });

  it('closing the client lets the batch complete', async () => {
    const held = link.hold();
    const all = insertAll(keysOf('a', 5));
    const release = await held;
    const closed = client.close();
    release();

    expect(outcomesOf(await all)).toEqual(Array(5).fill('ok'));
    await closed;
  });
});

describe('when the registration is interrupted', () => {
  it.each(['request', 'response'] as const)(
    'and the %s is lost, each write is applied once',
    async (loss) => {
      const lost = link.lose(loss);
      const results = await insertAll(keysOf('a', 10));
      await lost;

      expect(outcomesOf(results)).toEqual(Array(10).fill('ok'));
      expect(await count("v = 'v'")).toBe(10);
      expect(client.stats.unknownOutcomes).toBe(0);
    },
  );
});

describe('when the COMMIT of the first batch is interrupted', () => {
  it.each(['request', 'response'] as const)(
    'and the %s is lost, each write is applied once',
    async (loss) => {
      const registration = link.hold();
      const results = insertAll(keysOf('a', 10));
      const release = await registration;
      const lost = link.lose(loss);
      release();
      await lost;

      expect(outcomesOf(await results)).toEqual(Array(10).fill('ok'));
      expect(await count("v = 'v'")).toBe(10);
    },
  );
});

describe('when core_commits cannot be written', () => {
  it('each write commits separately', async () => {
    await cluster.client().exec('CREATE TABLE core_commits (other)');

    expect(outcomesOf(await insertAll(keysOf('a', 5)))).toEqual(Array(5).fill('ok'));
  });
});

describe('when a COMMIT is interrupted', () => {
  beforeEach(register);

  it.each(['DELETE FROM core_commits', 'DROP TABLE core_commits'])(
    'and another client runs %s, the outcome is unknown and no write is retried',
    async (removal) => {
      const held = link.hold();
      const results = insertAll(keysOf('a', 6));
      await held;
      await cluster.client().exec(removal);
      link.disconnect();

      // The first write starts before the others are queued, and commits separately.
      expect(outcomesOf(await results)).toEqual(['ok', ...Array(5).fill('OUTCOME_UNKNOWN')]);
      expect(await count("v = 'v'")).toBe(6);
      expect(outcomesOf(await insertAll(keysOf('b', 6)))).toEqual(Array(6).fill('ok'));
    },
  );

  it('the outcome of an idempotent write stays unknown when its retry fails', async () => {
    const held = link.hold();
    const results = Promise.allSettled(
      keysOf('a', 4).map((key) => client.exec(INSERT, [key, 'v'], { idempotent: true })),
    );
    await held;
    await cluster.client().exec('DELETE FROM core_commits');
    link.disconnect();

    // Each retry violates the constraint, because the first attempt was committed.
    expect(outcomesOf(await results)).toEqual(['ok', ...Array(3).fill('OUTCOME_UNKNOWN')]);
  });

  it.each(['request', 'response'] as const)(
    'and the %s is lost, each write is applied once and gets its result',
    async (loss) => {
      const lost = link.lose(loss);
      const results = await insertAll([...keysOf('a', 10), 'first', ...keysOf('b', 10)]);
      await lost;

      const tens = Array(10).fill('ok');
      expect(outcomesOf(results)).toEqual([...tens, 'CONSTRAINT', ...tens]);
      expect(await count("v = 'v'")).toBe(20);
      expect(client.stats.unknownOutcomes).toBe(0);
    },
  );

  it.each(['request', 'response'] as const)(
    'and the %s is lost, a single write with resolveOutcome is applied once, prepared or not',
    async (loss) => {
      const write = { sql: 'INSERT INTO t (v) VALUES (?)', parameters: ['v'] };
      const read = { sql: "SELECT count(v) FROM t WHERE v = 'v'", parameters: [] };
      const send = () => client.batch([write, read], { asOneWrite: true, resolveOutcome: true });
      for (const total of [1, 4]) {
        const lost = link.lose(loss);
        expect(await send()).toMatchObject([{ rowsAffected: 1 }, { rows: [[total]] }]);
        await lost;
        await send();
        await send();
      }
      expect(await count("v = 'v'")).toBe(6);
      await expect(client.exec(INSERT, [], { resolveOutcome: true })).rejects.toMatchObject({
        code: 'PARAMETER_COUNT',
      });
    },
  );

  it('repeatedly, each write is still applied once', async () => {
    await client.exec('CREATE TABLE counter (n)');
    await client.exec('INSERT INTO counter VALUES (0)');
    const writers = Promise.all(
      Array.from({ length: 16 }, async () => {
        for (let i = 0; i < 20; i++) await client.exec('UPDATE counter SET n = n + 1');
        return 'over' as const;
      }),
    );
    const over = writers.then(() => 'over' as const);
    let losses = 0;
    const next = (): Promise<unknown> => link.lose(losses % 2 === 0 ? 'request' : 'response');
    while ((await Promise.race([over, next()])) !== 'over') losses += 1;

    expect((await client.query('SELECT n FROM counter')).rows).toEqual([[320]]);
    expect(losses).toBeGreaterThan(5);
  });
});

describe('when the leader stops', () => {
  it('no write is lost or duplicated, and batched writes learn their outcome', async () => {
    await cluster[Symbol.asyncDispose]();
    await link[Symbol.asyncDispose]();
    await begin(3);
    const outcomeByKey = new Map<string, string>();
    const write = async (writer: string): Promise<void> => {
      for (const key of keysOf(writer, 15)) {
        const [result] = await insertAll([key]);
        outcomeByKey.set(key, result === undefined ? '' : (outcomesOf([result])[0] ?? ''));
      }
    };

    const writers = Promise.all(keysOf('w', 16).map((name) => write(`${name}-`)));
    await expect.poll(() => outcomeByKey.size).toBeGreaterThan(40);
    await cluster.stopLeader();
    await writers;

    const stored = new Set((await client.query("SELECT k FROM t WHERE v = 'v'")).rows.flat());
    const wrong = [...outcomeByKey].filter(([key, code]) => (code === 'ok') !== stored.has(key));
    expect(wrong.filter(([, code]) => code !== 'OUTCOME_UNKNOWN')).toEqual([]);
    // An unbatched write may still have an unknown outcome.
    expect(wrong.length).toBeLessThanOrEqual(1);
    expect(client.stats.unknownOutcomes).toBeLessThanOrEqual(1);
  });
});
