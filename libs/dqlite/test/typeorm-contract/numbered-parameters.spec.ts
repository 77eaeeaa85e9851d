/** Contract: `$n` is the nth value wherever it appears, as in PostgreSQL. */
import { beforeAll, describe, expect, it } from 'vitest';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

const upTo = (length: number): number[] => Array.from({ length }, (_, at) => at + 1);

describe.each(ENGINES)('numbered parameters on $name', (engine) => {
  const databases = databasesOn(engine);
  let db: DqliteDataSource;

  beforeAll(async () => {
    db = await databases.open({});
    await db.query('CREATE TABLE item (id INTEGER PRIMARY KEY, stock INTEGER, sold BOOLEAN)');
    await db.query('INSERT INTO item (id) VALUES (1), (2), (3)');
  });

  it.each([
    ['$2 a, $1 b, $2 c', ['x', 'y'], ['y', 'x', 'y']],
    ['$10 a, $1 b', upTo(10), [10, 1]],
    [`'$3' "$4", /* $5 */ $2 a$6, $1 b -- $7`, [1, 2], ['$3', 2, 1]],
    ['$2 a, ?1 b, ? c', [1, 2, 3], [2, 1, 3]],
    ['$b a, $1st b', [1, 2], [1, 2]],
    ['$2::int a, $1::numeric(5,2) b, $2 c', [1, 2], [2, 1, 2]],
    ['$3 a, $2 b, $1 c, $3 d', [1, 2 ** 40, 3], [3, 2 ** 40, 1, 3]],
    ['$300 a, $2 b, $1 c', upTo(300), [300, 2, 1]],
    ['$2 a, sold FROM item WHERE id = $1', [1, 9], [9, null]],
  ])('binds SELECT %s', async (columns, values, expected) => {
    const sql = `SELECT ${columns}`;
    expect((await db.query(sql, values)).map(Object.values)).toEqual([expected]);
    const runner = db.createQueryRunner();
    const streamed = await (await runner.stream(sql, values)).toArray();
    await runner.release();
    expect(streamed.map(Object.values)).toEqual([expected]);
  });

  it('binds concurrent writes, writes in a transaction and sequences', async () => {
    const sql = 'UPDATE item SET stock = coalesce(stock, 0) + $2 WHERE id = $1';
    await Promise.all(upTo(30).map((n) => db.query(sql, [(n % 2) + 1, 3])));
    await db.transaction((manager) => manager.query(sql, [1, 2]));
    await db.driver.engine.batch(
      [1, 2].map((amount) => ({ sql, parameters: [3, amount] })),
      { asOneWrite: true },
    );
    const rows = await db.query('SELECT stock FROM item ORDER BY id');
    expect(rows).toEqual([{ stock: 47 }, { stock: 45 }, { stock: 3 }]);
  });

  it.each([
    ['$2', [1]],
    ['$1, $1', [1, 2]],
    ['?, $1', [1, 2]],
    ['$0', [1]],
  ])('rejects SELECT %s with the values %j', async (columns, values) => {
    await expect(db.query(`SELECT ${columns}`, values)).rejects.toMatchObject({
      driverError: { code: 'PARAMETER_COUNT' },
    });
  });

  it('rejects the cast of a parameter in a ported application', async () => {
    const ported = await databases.open({ portedFrom: 'postgres' });
    await expect(ported.query('SELECT $1::int', ['1'])).rejects.toThrow('CAST($1 AS');
    expect(await ported.query("SELECT '$1::int' a")).toEqual([{ a: '$1::int' }]);
  });
});
