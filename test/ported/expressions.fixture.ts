/** SQL expressions that both the real databases and SQLite may accept. They are tried on every column type. */
import { Equal } from 'typeorm';
import { type Call, SAMPLES, type Tables } from './tables.fixture.js';

/** These only choose among values of the column, of which `:a` is one. They must never be rejected. */
export const CHOICES = [':a', 'v', 'COALESCE(v, :a)', 'CASE WHEN n = 0 THEN :a ELSE v END'];

const OF_COLUMN = [
  'NULLIF(v, :a)',
  'v || :a',
  'v || v',
  'v + 1',
  "v - 'a'",
  'upper(v)',
  'lower(v)',
  'substr(v, 1, 4)',
  "replace(v, 'a', 'b')",
  'DATE(v)',
  "v -> 'z'",
  "JSON_SET(v, '$.b', 1.5, '$.a', 'é')",
  "JSON_SET(v, '$.b', true)",
  "JSON_REMOVE(v, '$.a')",
  "JSON_OBJECT('bb', n, 'a', v)",
];

/** One of each type. */
const OF_OTHER_TYPES = [
  'n',
  '1.5',
  'CURRENT_DATE',
  ...Object.keys(SAMPLES).map((name) => `(SELECT s.${name} FROM sample s)`),
];

/** Conditions that depend on the stored form. */
const CONDITIONS = [
  "DATE(i.v) = '2026-03-01'",
  'DATE(i.v) = DATE(:a)',
  "i.v LIKE '2026-03-01 08%'",
  "CAST(i.v AS char(30)) = '2026-03-01 08:00:00'",
  "CAST(i.v AS char(255)) LIKE '%a%'",
  'i.v + 0 = 2',
  ...['day', 'moment'].flatMap((name) =>
    ['=', '<=', '>'].map((operator) => `i.v ${operator} (SELECT s.${name} FROM sample s)`),
  ),
];

/** Also counts the rows that a condition finds by their own value, which shows whether it has its stored form. */
async function assignAndFind(t: Tables, sql: string, a: unknown): Promise<unknown> {
  await t.assign(sql, t.serialize(a));
  const rows = ((await t.all()) as { id: number; v: unknown }[]).filter(({ v }) =>
    t.isComparable(v),
  );
  if (rows.length === 0) return undefined;
  return t.items.countBy(rows.map(({ id, v }) => ({ id, v: Equal(v) })));
}

/** The SQL is the name of each call. A call has an operand only if the SQL needs it. */
function callsFor(
  list: readonly string[],
  call: (t: Tables, sql: string, a?: unknown) => Promise<unknown>,
): Record<string, Call> {
  const withOperand =
    (sql: string): Call =>
    (t, a) =>
      call(t, sql, a);
  const without =
    (sql: string): Call =>
    (t) =>
      call(t, sql);
  return Object.fromEntries(
    list.map((sql) => [sql, (sql.includes(':a') ? withOperand : without)(sql)]),
  );
}

export const ASSIGNMENTS = callsFor([...CHOICES, ...OF_COLUMN, ...OF_OTHER_TYPES], assignAndFind);
export const FRAGMENTS = callsFor(CONDITIONS, (t, sql, a) => t.where(sql, { a }));
