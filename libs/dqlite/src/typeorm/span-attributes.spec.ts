import { describe, expect, it } from 'vitest';
import { statementAttributes } from './span-attributes.js';

describe('statementAttributes()', () => {
  it.each([
    ["SELECT 'it''s', x'AB', 1.5e3, 0xFF, .5, 1_000, true", 'SELECT ?, ?, ?, ?, ?, ?, ?'],
    ['select a1 from t2 where b = ?1 and c = :c or d = $2 or e is null', undefined],
    ['SELECT a -- secret\n  FROM /* secret */ t', 'SELECT a FROM t'],
    ["SELECT 'O'Brien secret', 1", 'SELECT ?'],
    ["SELECT 'unterminated secret", 'SELECT ?'],
    ['SELECT "t"."a" AS "b" FROM "t" WHERE "t"."a" = "u"."a" AND "c" IS NULL', undefined],
    ['UPDATE "t" SET "a" = ?, "b" = `c`', undefined],
    ['SELECT * FROM t WHERE a = "secret" OR b LIKE "x"', 'SELECT * FROM t WHERE a = ? OR b LIKE ?'],
    ['SELECT 1 WHERE a IN ("x", "y")', 'SELECT ? WHERE a IN (?, ?)'],
    ['INSERT INTO "t" ("a") VALUES (NULL), ("x")', 'INSERT INTO "t" ("a") VALUES (NULL), (?)'],
  ])('sanitizes %s', (sql, text = sql) => {
    expect(statementAttributes([sql])['db.query.text']).toBe(text);
  });

  it.each([
    ['SELECT 1', 'SELECT'],
    ['select * from Notes join tags', 'SELECT Notes'],
    ['SELECT (SELECT 1 FROM tags) FROM main."notes"', 'SELECT notes'],
    ['SELECT * FROM (SELECT 1)', 'SELECT'],
    ["SELECT a IS DISTINCT FROM 'secret'", 'SELECT'],
    ['SELECT a IS DISTINCT FROM "secret" FROM notes', 'SELECT notes'],
    ['WITH old AS (SELECT 1 FROM tags) DELETE FROM notes', 'DELETE notes'],
    ['INSERT OR IGNORE INTO "notes" SELECT * FROM tags', 'INSERT notes'],
    ["'secret'", 'sqlite'],
  ])('summarizes %s', (sql, summary) => {
    expect(statementAttributes([sql])['db.query.summary']).toBe(summary);
  });

  it('truncates a long text', () => {
    const sql = `INSERT INTO t VALUES ${"('secret'), ".repeat(10_000)}(1)`;
    expect(statementAttributes([sql])['db.query.text']).toMatch(/^INSERT [^s]{4089}$/);
  });
});
