/** Runs statements with many parameters in each way in which the client can send them. */
import { expect } from 'vitest';
import type { DqliteClient } from '../../src/client/index.js';
import { DqliteEngine } from '../../src/engine/dqlite-engine.js';
import type { SqlParameter } from '../../src/values.js';

/** Around the limits of a tuple with a count of one byte, and of SQLite. */
export const PARAMETER_COUNTS = [255, 256, 1000, 32_766, 33_000];

function valueAt(n: number): SqlParameter {
  return [n, `it's ${n}`, n + 0.1, 2n ** 60n + BigInt(n), Buffer.from(String(n))][n % 5] ?? null;
}

/** @param client has `groupCommit` */
export async function expectManyParameters(client: DqliteClient, count: number): Promise<void> {
  const engine = new DqliteEngine({ client });
  const values = Array.from({ length: count }, (_, n) => valueAt(n));
  const insert = `INSERT INTO many VALUES ${values.map(() => '(?)').join()}`;
  const select = `SELECT count(*) AS n FROM many WHERE v IN (${values.map(() => '?').join()})`;
  const write = { sql: insert, parameters: values, expectAffected: count };
  const read = { sql: select, parameters: values };
  await engine.run('DROP TABLE IF EXISTS many');
  await engine.run('CREATE TABLE many (v)');

  expect((await engine.run(insert, values)).rowsAffected).toBe(count);
  const stored = await engine.run('SELECT v FROM many ORDER BY rowid');
  expect(stored.rows.map(([value]) => describe(value)).join()).toBe(values.map(describe).join());

  for (const consistency of ['linearizable', 'local'] as const) {
    expect((await engine.run(select, values, { consistency })).rows).toEqual([[count]]);
    expect(await Array.fromAsync(engine.stream(select, values, { consistency }))).toEqual([
      { n: count },
    ]);
  }
  expect((await engine.batch([read, read]))[1]?.rows).toEqual([[count]]);

  // These share a group commit if they fit into one. The second chain must be undone.
  const outcomes = await Promise.allSettled([
    engine.run(insert, values, { resolveOutcome: true }),
    engine.batch([write, read]),
    engine.batch([{ ...write, expectAffected: 1 }, write]),
  ]);
  expect(outcomes).toMatchObject([
    { value: { rowsAffected: count } },
    { value: [{ rowsAffected: count }, { rows: [[3 * count]] }] },
    { reason: { code: 'UNEXPECTED_ROW_COUNT' } },
  ]);

  const connection = await engine.acquire();
  try {
    await connection.begin('immediate');
    expect((await connection.batch([write, read]))[1]?.rows).toEqual([[4 * count]]);
    expect((await connection.run(`${insert} RETURNING 1`, values)).rows).toHaveLength(count);
    await connection.rollback();
  } finally {
    await connection.release();
  }
}

function describe(value: unknown): string {
  return `${typeof value} ${String(value)}`;
}
