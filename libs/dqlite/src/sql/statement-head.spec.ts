import { expect, it } from 'vitest';
import { splitStatements } from './split-statements.js';
import { statementHead } from './statement-head.js';

it.each([
  ['WITH replace AS (SELECT 1 AS a) SELECT a FROM replace', 'SELECT', undefined],
  ['WITH a(b) AS (SELECT 1), replace AS (VALUES (2)) DELETE FROM t', 'DELETE', 't'],
  ['insert or ignore into main . Café values (1)', 'INSERT', 'Café'],
  ['UPDATE OR FAIL "a ""b" SET c = 1', 'UPDATE', 'a "b'],
  ["REPLACE INTO 'it''s' VALUES (1)", 'REPLACE', "it's"],
  ['CREATE UNIQUE INDEX IF NOT EXISTS [by name] ON t (a)', 'CREATE', 'by name'],
  ['DROP TABLE view', 'DROP', 'view'],
  ["SELECT 'INSERT INTO t'", 'SELECT', undefined],
  ['DELETE FROM', 'DELETE', undefined],
  ['WITH', '', undefined],
])('finds the verb and the target of %s', (sql, verb, name) => {
  const head = splitStatements(`SELECT 1; /* comment */ ${sql}`).map(statementHead)[1];

  expect([head?.verb, head?.target?.name]).toEqual([verb, name]);
});
