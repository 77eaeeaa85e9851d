/** The order and the stages of the rewrites. Each rewrite has its own tests. */
import { describe, expect, it } from 'vitest';
import { StoredText } from '../../values.js';
import { BoundStatement } from './bound-statement.js';
import { rewrite } from './rewrites.js';

const LONG_NAME = 'x'.repeat(5000);
const WITH_NUL = new StoredText(Buffer.from('a\0b'));
const NUL_LITERAL = "CAST(x'610062' AS TEXT)";

const placeholders = (count: number): string => Array(count).fill('?').join();
const numbers = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

describe('the order of the rewrites', () => {
  it('groups chains, preserves stored values, shortens names and then inlines parameters', () => {
    const terms = (count: number): string => Array(count).fill('a').join(' OR ');
    const select = `SELECT a AS ${LONG_NAME} FROM t WHERE`;
    const given = new BoundStatement(`${select} ${terms(100)} OR ?`, [WITH_NUL]);

    const sent = rewrite(rewrite(given, 'typeorm'), 'dqlite', {
      storedColumns: { names: [LONG_NAME] },
    });

    expect(sent.sql.split('\n')).toEqual([
      'WITH "wide result"(c0) AS (',
      'WITH "stored values"(c0) AS (',
      `${select} (${terms(100)}) OR ( ${NUL_LITERAL} )`,
      `) SELECT +c0 AS "${LONG_NAME}" FROM "stored values"`,
      ') SELECT c0 FROM "wide result"',
    ]);
    expect(sent).toMatchObject({ parameters: [], columnNames: [LONG_NAME] });
  });

  it('does not cache the parameter values of an earlier call', () => {
    const context = { storedColumns: { names: ['a'] } };
    const sql = 'SELECT a FROM t WHERE a = ?';
    rewrite(new BoundStatement(sql, [WITH_NUL]), 'dqlite', context);

    const second = rewrite(new BoundStatement(sql, ['b']), 'dqlite', context);

    expect(second.sql).toContain(sql);
    expect(second.parameters).toEqual(['b']);
  });

  it('does not count inlined NUL strings toward the parameter limit', () => {
    const given = new BoundStatement(`VALUES (${placeholders(32_767)})`, [
      WITH_NUL,
      ...numbers(32_766),
    ]);

    expect(rewrite(given, 'dqlite')).toMatchObject({
      sql: `VALUES ( ${NUL_LITERAL} ,${placeholders(32_766)})`,
      parameters: numbers(32_766),
    });
  });
});

describe('the stages', () => {
  it.each(['typeorm', 'dqlite'] as const)('%s returns an ordinary statement itself', (stage) => {
    const given = new BoundStatement('SELECT a FROM t WHERE b = ?', [2n ** 60n]);
    expect(rewrite(given, stage)).toBe(given);
  });

  it('sqlite applies none of the rewrites for the dqlite protocol', () => {
    const sql = `SELECT ? IN (${placeholders(300)}) AS ${LONG_NAME}`;
    expect(rewrite(new BoundStatement(sql, [7n, ...numbers(300)]), 'sqlite')).toMatchObject({
      sql: sql.replace('?', ' 7 '),
      parameters: numbers(300),
    });
  });
});
