import { expect, it, onTestFinished } from 'vitest';
import { openFixtureSession } from '../../sql/sqlite-session.fixture.js';
import { expectSchema } from './expect-schema.js';

const EXPECTED = `CREATE TABLE "t" ("id" integer PRIMARY KEY, "at" datetime(+3), "on" bool DEFAULT (0),
  "up" integer, CONSTRAINT "FK_1" FOREIGN KEY ("up") REFERENCES "t" ("id") ON DELETE NO ACTION)`;
const ACTUAL =
  'CREATE TABLE T (id INTEGER PRIMARY KEY, up INTEGER REFERENCES t (id), [on] BOOLEAN DEFAULT 0, at TEXT)';

async function compare(actual: string, expected = EXPECTED): Promise<void> {
  const session = await openFixtureSession();
  onTestFinished(() => session.close());
  await session.execute(actual);
  await expectSchema(session, [expected]);
}

it('accepts another spelling, another order and the types of earlier releases', async () => {
  await expect(compare(ACTUAL)).resolves.toBeUndefined();
});

it.each([
  ['at TEXT', 'at INTEGER', 'the column "t"."at" has changed'],
  ['at TEXT', 'at TEXT NOT NULL', 'the column "t"."at" has changed'],
  ['at TEXT', 'at TEXT COLLATE NOCASE', 'the column "t"."at" has changed'],
  ['DEFAULT 0', 'DEFAULT 1', 'the column "t"."on" has changed'],
  ['at TEXT', 'at TEXT UNIQUE', 'the keys of "t" have changed'],
  ['at TEXT', 'at TEXT CHECK (at > 0)', 'the checks of "t" have changed'],
  ['t (id)', 't (id) ON DELETE CASCADE', 'the foreign keys of "t" have changed'],
  ['KEY,', 'KEY AUTOINCREMENT,', 'the options of "t" have changed'],
])('rejects a table that has changed %s to %s', async (from, to, message) => {
  await expect(compare(ACTUAL.replace(from, to))).rejects.toThrow(`difference: ${message}.`);
});

it('rejects a statement that creates nothing', async () => {
  await expect(compare(ACTUAL, 'DROP TABLE t')).rejects.toThrow('needs CREATE statements');
});

it('accepts a string in either kind of quotes, but no other string', async () => {
  const table = (value: string, allowed: string) =>
    `CREATE TABLE t (kind text DEFAULT ${value} CHECK (kind IN (${allowed})), other text)`;
  await compare(table('"New"', `'New', 'new'`), table("'New'", '"New", "new"'));
  await expect(compare(table('1', '"other"'), table('1', "'other'"))).rejects.toThrow('the checks');
  await expect(compare(table("'Old'", "'Old'"), table("'old'", "'Old'"))).rejects.toThrow(
    'the column "t"."kind" has changed',
  );
});
