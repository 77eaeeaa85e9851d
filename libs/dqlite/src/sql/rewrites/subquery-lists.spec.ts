import { expect, it } from 'vitest';
import { BoundStatement } from './bound-statement.js';
import { unwrapSubqueryLists } from './subquery-lists.js';

const rewritten = (sql: string): string => unwrapSubqueryLists(new BoundStatement(sql)).sql;

it.each([
  ["SELECT '😀' NOT IN ((SELECT a FROM t))", "SELECT '😀' NOT IN ( SELECT a FROM t )"],
  ['SELECT 1 in(((SELECT 1 IN ((SELECT 2)))))', 'SELECT 1 in(  SELECT 1 IN ( SELECT 2 )  )'],
])('removes the extra parentheses in %s', (sql, expected) => {
  expect(rewritten(sql)).toBe(expected);
});

it.each([
  'SELECT 1 IN ((SELECT 1), (SELECT 2))',
  'SELECT 1 IN ((SELECT 1) + 1)',
  "SELECT 'IN ((SELECT 1))'",
  'CREATE VIEW v AS SELECT 1 IN ((SELECT 1))',
])('leaves %s unchanged', (sql) => {
  expect(rewritten(sql)).toBe(sql);
});
