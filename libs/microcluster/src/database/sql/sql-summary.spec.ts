import { describe, expect, it } from 'vitest';
import { summarizeWrites } from './sql-summary.js';

describe('the summary of a query', () => {
  it.each([
    [`insert or ignore into main.users values ('secret', 42)`, 'INSERT OR IGNORE INTO users'],
    [`/* secret */ UPDATE "my users" SET password = "secret"`, 'UPDATE "my users"'],
    [`WITH replace(x) AS (SELECT 'secret') DELETE FROM t WHERE a = secret`, 'DELETE FROM t'],
    [`CREATE TABLE IF NOT EXISTS t (a DEFAULT secret)`, 'CREATE TABLE IF NOT EXISTS t'],
    [`CREATE UNIQUE INDEX i ON t (a) WHERE a = 'secret'`, 'CREATE UNIQUE INDEX i'],
    [`BEGIN; DELETE FROM a; DELETE FROM a; DROP VIEW b; COMMIT`, 'DELETE FROM a; DROP VIEW b'],
    [`PRAGMA user_version = 42; ANALYZE`, 'PRAGMA user_version; ANALYZE'],
    [`UPDATE 'secret'`, 'UPDATE'],
    [`SELECT 'DELETE FROM t'; WITH x AS (SELECT 1) SELECT replace(1, 2, 3); secret`, undefined],
  ])('has no value of %s', (query, summary) => {
    expect(summarizeWrites(query)).toBe(summary);
  });

  it('lists at most ten writes', () => {
    const query = Array.from({ length: 13 }, (_, at) => `DROP TABLE t${at}`).join(';');

    expect(summarizeWrites(query)).toMatch(/; DROP TABLE t9; and 3 more$/);
  });
});
