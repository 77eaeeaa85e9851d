import { describe, expect, it } from 'vitest';
import { BoundStatement } from './bound-statement.js';
import { shortenColumnNames, columnAliases } from './column-names.js';

const LONG = 'x'.repeat(3000);

describe('column names', () => {
  it.each([
    ['SELECT a AS b, f(c, d) AS "E ""f""" FROM t', ['b', 'E "f"']],
    ['WITH t AS (SELECT 1) SELECT a IS DISTINCT FROM b AS c UNION SELECT d', ['c']],
    ['SELECT (SELECT 1 FROM t) AS a', ['a']],
    ['SELECT a AS b, c FROM t', undefined],
    ['SELECT * FROM t', undefined],
    ['VALUES (1)', undefined],
  ])('are read from %s', (sql, names) => {
    expect(columnAliases(sql)).toEqual(names);
  });

  it('are measured in bytes, not characters', () => {
    const name = '名'.repeat(1500);
    const statement = shortenColumnNames(new BoundStatement(`SELECT 1 AS "${name}"`));
    expect(statement.columnNames).toEqual([name]);
  });

  it('are shortened if they are long, and only in queries', () => {
    const select = `SELECT 1 AS a${LONG}, 2 AS b${LONG}`;
    expect(shortenColumnNames(new BoundStatement(`/* a comment */ ${select};`))).toEqual({
      sql: `WITH "wide result"(c0,c1) AS (\n${select}\n) SELECT c0,c1 FROM "wide result"`,
      parameters: [],
      columnNames: [`a${LONG}`, `b${LONG}`],
    });
    for (const sql of [
      `EXPLAIN ${select}`,
      `INSERT INTO t ${select}`,
      `SELECT 1 AS a --${LONG}${LONG}`,
    ]) {
      const statement = new BoundStatement(sql);
      expect(shortenColumnNames(statement)).toBe(statement);
    }
  });
});
