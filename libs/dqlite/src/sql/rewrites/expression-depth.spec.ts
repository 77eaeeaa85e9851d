import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { SqliteEngine } from '../../engine/sqlite/sqlite-engine.js';
import { limitExpressionDepth } from './expression-depth.js';

describe('long chains of OR and AND', () => {
  it('are grouped recursively', () => {
    expect(limitExpressionDepth('SELECT 1 WHERE a OR b OR c OR d OR e', 2)).toBe(
      'SELECT 1 WHERE ((a OR b) OR (c OR d)) OR ((e))',
    );
  });

  it.each([
    [
      'DELETE FROM t WHERE a OR b OR c RETURNING d',
      'DELETE FROM t WHERE (a OR b) OR (c) RETURNING d',
    ],
    [
      'SELECT a OR b OR c AS d FROM t LEFT JOIN u ON a AND b AND c WHERE (a AND b AND c OR d)',
      'SELECT a OR b OR c AS d FROM t LEFT JOIN u ON (a AND b) AND (c) WHERE ((a AND b) AND (c) OR d)',
    ],
    [
      'SELECT 1 WHERE a BETWEEN 1 AND 2 AND b AND left = do AND d ORDER BY a OR b',
      'SELECT 1 WHERE (a BETWEEN 1 AND 2 AND b) AND (left = do AND d) ORDER BY a OR b',
    ],
    [
      'SELECT 1 WHERE CASE WHEN a OR b OR c THEN end OR d END OR e OR f',
      'SELECT 1 WHERE (CASE WHEN (a OR b) OR (c) THEN end OR d END OR e) OR (f)',
    ],
    [
      'SELECT f(a, b OR c OR d) FROM (SELECT DISTINCT a, b FROM t WHERE a OR b OR c)',
      'SELECT f(a, (b OR c) OR (d)) FROM (SELECT DISTINCT a, b FROM t WHERE (a OR b) OR (c))',
    ],
    [
      'SELECT 1 WHERE a IS NOT DISTINCT FROM b OR c OR count(DISTINCT a OR b OR c)',
      'SELECT 1 WHERE (a IS NOT DISTINCT FROM b OR c) OR (count(DISTINCT a OR b OR c))',
    ],
    [
      "INSERT INTO t (a) VALUES ('a OR b OR c') ON CONFLICT (a) WHERE a OR b OR c DO UPDATE SET a = 1 WHERE a OR b OR c",
      "INSERT INTO t (a) VALUES ('a OR b OR c') ON CONFLICT (a) WHERE (a OR b) OR (c) DO UPDATE SET a = 1 WHERE (a OR b) OR (c)",
    ],
  ])('are found in any position: %s', (sql, grouped) => {
    expect(limitExpressionDepth(sql, 2)).toBe(grouped);
  });

  describe('in SQLite', () => {
    const engine = new SqliteEngine({ file: ':memory:' });
    beforeAll(() => engine.open());
    afterAll(() => engine.close());

    it('keep their value', async () => {
      const leaf = fc.constantFrom(
        '0',
        '1',
        'NULL',
        '2 BETWEEN 1 AND 3',
        'NULL IS NOT NULL',
        '(0)',
      );
      const { expression } = fc.letrec<{ expression: string }>((tie) => ({
        expression: fc.oneof(
          { depthSize: 'small' },
          leaf,
          fc
            .tuple(
              fc.constantFrom(' OR ', ' AND ', ' or\n', ' AND--\n'),
              fc.array(tie('expression'), { minLength: 1, maxLength: 8 }),
            )
            .map(([operator, operands]) => operands.join(operator)),
          tie('expression').map((inner) => `(${inner})`),
          tie('expression').map((inner) => `NOT ${inner}`),
          fc
            .tuple(tie('expression'), tie('expression'))
            .map(([a, b]) => `CASE WHEN ${a} THEN ${b} ELSE (SELECT 1 WHERE ${a}) END`),
        ),
      }));
      await fc.assert(
        fc.property(expression, async (text) => {
          const sql = `SELECT (${text}) AS value, (SELECT 1 WHERE ${text}) AS found`;
          const grouped = limitExpressionDepth(sql, 2);
          expect((await engine.run(grouped)).rows).toEqual((await engine.run(sql)).rows);
        }),
        { numRuns: 300 },
      );
    });
  });
});
