import { describe, expect, it, onTestFinished } from 'vitest';
import { splitStatements } from '@microcluster/dqlite/internal';
import { openFixtureSession } from '../../sql/sqlite-session.fixture.js';
import { breakingChanges } from './breaking-changes.js';
import { describeChange } from './constraint-changes.js';
import { readSchemaSnapshot } from './schema-snapshot.js';

async function open(schema: string, previous?) {
  const session = await openFixtureSession();
  onTestFinished(() => session.close());
  const run = async (script: string) => {
    for (const { sql } of splitStatements(script)) await session.query(sql);
  };
  await run(schema);
  return { run, snapshot: await readSchemaSnapshot(session, previous) };
}

async function compare(before: string, after: string, accepted?: string[]) {
  const old = await open(before);
  const current = await open(after, old.snapshot);
  return {
    old,
    current,
    changes: breakingChanges(old.snapshot, current.snapshot, accepted).map(describeChange),
  };
}

/** The table `t` with these columns after its key. */
const t = (columns: string, options = '') =>
  `CREATE TABLE t (id integer PRIMARY KEY, ${columns}) ${options};`;
const trigger = (event: string, body: string, name = 'g') =>
  `CREATE TRIGGER ${name} ${event} BEGIN ${body}; END;`;
const A = t('a text');
const AB = t('a text, b text');
const LOG = 'CREATE TABLE log (n integer PRIMARY KEY, x text NOT NULL);';
const APPEND = trigger('AFTER INSERT ON t', 'INSERT INTO log (x) VALUES (quote(NEW.id))');
const logged = (condition: string) =>
  AB + LOG + trigger(`AFTER UPDATE ON t ${condition}`, "INSERT INTO log (x) VALUES ('')");
const COPY = trigger('AFTER INSERT ON t', 'UPDATE t SET b = NEW.a WHERE id = NEW.id');
/** The statements of the previous release. */
const WRITES = `INSERT INTO t (a) VALUES ('x'), ('x'), (NULL), ('now'); INSERT INTO t DEFAULT VALUES;
  UPDATE t SET a = 'y'; SELECT rowid, a FROM t; DELETE FROM t`;

it('parses only the tables whose definition, indexes or triggers have changed', async () => {
  const { old, current } = await compare(A + LOG, A + LOG + APPEND);
  expect(current.snapshot.tables.get('log')).toBe(old.snapshot.tables.get('log'));
  expect(current.snapshot.tables.get('t').triggers).toHaveLength(1);
});

describe('a compatible change', () => {
  it.each([
    'CREATE TABLE "T" ([ID] INTEGER NOT NULL, /* c */ `A` VARCHAR(9) NULL DEFAULT NULL, CONSTRAINT k PRIMARY KEY (id))',
    t("a text DEFAULT 'new'"),
    ...[
      'b text',
      '"check" text, "a,b" "weird type"',
      'b int NOT NULL DEFAULT -1',
      "b text NOT NULL DEFAULT (datetime('now'))",
      'b text NOT NULL DEFAULT (lower(hex(randomblob(16))))',
      'b text UNIQUE',
      "b varchar CHECK( \"b\" IN ('p','q') ) NOT NULL DEFAULT ('p')",
      "b text CHECK (b IN ('p'))",
      'b int NOT NULL DEFAULT 0 CHECK (b >= 0 AND b < 5)',
      'b int DEFAULT -1 CHECK (b BETWEEN -1 AND 5)',
      "b text DEFAULT '' CHECK (length(b) <= 5)",
      'b text CHECK (b IS NULL OR json_valid(b))',
      'b text GENERATED ALWAYS AS (lower(a)) STORED',
      'b int REFERENCES t ON DELETE SET NULL',
      'b int REFERENCES t ON DELETE CASCADE',
    ].map((column) => t(`a text, ${column}`)),
    `${t('a text, b int REFERENCES n (id)')} CREATE TABLE n (id integer PRIMARY KEY)`,
    `${A} CREATE TABLE n (x NOT NULL UNIQUE CHECK (x > 0) REFERENCES t (id) ON DELETE CASCADE)`,
    `${A} CREATE VIEW v AS SELECT a FROM t; CREATE VIRTUAL TABLE f USING fts5 (a); ANALYZE`,
    `${A} CREATE INDEX i ON t (lower(a) DESC, a COLLATE NOCASE) WHERE a IS NOT NULL`,
    `${AB} CREATE UNIQUE INDEX i ON t (b) WHERE b IS NOT NULL`,
    AB + COPY + trigger('AFTER UPDATE OF b ON t', 'UPDATE t SET a = NEW.b', 'back'),
    AB + trigger('BEFORE UPDATE OF b ON t', "SELECT RAISE(ABORT, 'no')"),
    A + LOG + APPEND,
    A + LOG + APPEND + trigger('AFTER INSERT ON log', 'DELETE FROM log WHERE n < NEW.n', 'prune'),
  ])('passes, and the old statements run: %s', async (schema) => {
    const { current, changes } = await compare(A, schema);

    expect(changes).toEqual([]);
    await current.run(WRITES);
  });

  const view = 'CREATE VIEW v AS SELECT *, a AS b FROM t';
  it.each([
    [t('a text NOT NULL'), A],
    [t('a text NOT NULL'), t("a text NOT NULL, b text NOT NULL DEFAULT ''") + COPY],
    [t('a text', 'STRICT'), t('a text, b text, c int DEFAULT 0', 'STRICT') + COPY],
    [t('a text UNIQUE'), `${A} CREATE UNIQUE INDEX i ON t (a)`],
    [t('a CHECK(a<>1)'), t('a, CONSTRAINT c CHECK (("A" <> 1))')],
    [t("a CHECK (a IN ('p')) DEFAULT 'p'"), t("a CHECK (a IN ('q', 'p')) DEFAULT 'q'")],
    [t('a REFERENCES t'), t('a, FOREIGN KEY (a) REFERENCES "t" ("id") ON DELETE NO ACTION')],
    [A + view, AB + view],
    [logged('WHEN OLD.a IS NOT NEW.a'), logged('WHEN NEW.b OR OLD.a IS NOT NEW.a')],
    [logged('WHEN OLD.a IS NOT NEW.a'), logged('')],
    [
      `${A}${LOG}`,
      `${A}${LOG} CREATE TABLE n (x REFERENCES t ON DELETE CASCADE);
        ${trigger('AFTER DELETE ON n', "INSERT INTO log (x) VALUES ('')")}`,
    ],
    [`${A} CREATE INDEX i ON t (a)`, A],
    [`${A} CREATE INDEX i ON t (a)`, `${A} CREATE INDEX i ON t (id, a) WHERE a > ''`],
  ])('passes: %s to %s', async (before, after) => {
    expect((await compare(before, after)).changes).toEqual([]);
  });
});

describe('a change that makes an old statement fail', () => {
  const afterInsert = (body: string) => AB + trigger('AFTER INSERT ON t', body);
  it.each([
    ['CREATE TABLE u (a)', 'drops the table "t"'],
    [t('b text'), 'drops the column "t"."a"'],
    [t('a text NOT NULL'), 'makes the column "t"."a" NOT NULL'],
    [t('a text UNIQUE'), 'adds the unique constraint "t" ("a")'],
    [t("a text CHECK (a <> 'x')"), `adds the constraint CHECK (a <> 'x') of "t"`],
    [t('a text REFERENCES t ON DELETE CASCADE'), 'adds the foreign key "t" ("a")'],
    [t('a text AS (id)'), 'changes how the column "t"."a" is generated'],
    [t('a text DEFAULT (now())'), 'changes the default of the column "t"."a"'],
    [t('a text', 'WITHOUT ROWID'), 'adds WITHOUT ROWID to the table "t"'],
    [t('a int', 'STRICT'), 'adds STRICT'],
    ['CREATE TABLE t (id int PRIMARY KEY NOT NULL, a text)', 'changes the primary key of "t"'],
    ...[
      'NOT NULL',
      'NOT NULL DEFAULT NULL',
      'DEFAULT ((NULL)) NOT NULL',
      'NOT NULL DEFAULT (1 / 0)',
      "NOT NULL DEFAULT (date('never'))",
      'DEFAULT (now())',
      'AS (a) NOT NULL',
      "AS (a ->> '$.b')",
      'AS (date(a)) STORED',
    ].map((rest) => [t(`a text, b ${rest}`), 'adds the column "t"."b"']),
    ...[
      'CHECK (b IS NOT NULL)',
      'CHECK (b IN ())',
      "DEFAULT 'r' CHECK (b IN ('p'))",
      'DEFAULT 0 CHECK (b > 0)',
      'text DEFAULT 10 CHECK (b > 9)',
      "DEFAULT 'x' CHECK (b <> a)",
    ].map((rest) => [t(`a text, b ${rest}`), 'adds the constraint CHECK']),
    [t('a text, b DEFAULT 0 UNIQUE'), 'unique constraint'],
    [t('a text, b AS (a) UNIQUE'), 'unique constraint'],
    [t('a text, b DEFAULT 9 REFERENCES t ON DELETE CASCADE'), 'can reject writes to "t"'],
    [t('a text, b REFERENCES missing'), 'does not refer to a unique key'],
    [`${A} CREATE TABLE n (x REFERENCES t (a) ON DELETE CASCADE)`, 'does not refer to a unique'],
    [`${A} CREATE UNIQUE INDEX i ON t (a)`, 'adds the unique index "i"'],
    [`${AB} CREATE UNIQUE INDEX i ON t (ifnull(b, 0))`, 'adds the unique index "i"'],
    [`${A} CREATE INDEX i ON t (json_extract(a, '$.b'))`, 'adds the index "i"'],
    ...[
      afterInsert("SELECT RAISE(ABORT, 'no')"),
      afterInsert("UPDATE t SET b = RAISE(ABORT, 'no')"),
      afterInsert('INSERT INTO missing VALUES (1)'),
      afterInsert('UPDATE t SET typo = 1'),
      afterInsert('UPDATE t SET b = NEW.typo'),
      afterInsert('UPDATE t SET b = OLD.a'),
      afterInsert('UPDATE t SET b = coalesce(a)'),
      afterInsert('UPDATE t SET b = 1 WHERE json(a)'),
      afterInsert('UPDATE t SET b = 1; UPDATE t SET id = 1'),
      AB + trigger('AFTER INSERT ON t WHEN a IS NULL', 'UPDATE t SET b = 1'),
      AB + COPY + trigger('AFTER UPDATE OF b ON t', "SELECT RAISE(ABORT, 'no')", 'h'),
      t('a text, b UNIQUE') + COPY,
      t("a text, b NOT NULL DEFAULT ''") + COPY,
      t("a text, b CHECK (b IN ('p'))") + COPY,
      ...[
        '(x) VALUES (NEW.a)',
        '(x) VALUES (a)',
        '(x) VALUES (1, 2)',
        "(n, x) VALUES (1, '')",
        '(x) SELECT NULL',
        "(x) VALUES (''), (NULL)",
        'VALUES (1)',
      ].map((rest) => A + LOG + trigger('AFTER INSERT ON t', `INSERT INTO log ${rest}`)),
      ...[
        '(x, y NOT NULL)',
        '(x CHECK (x < 9))',
        '(x, CHECK (0))',
        '(x blob) STRICT',
        '(x REFERENCES t (a))',
        '(x, n integer PRIMARY KEY) WITHOUT ROWID',
        '(x); CREATE UNIQUE INDEX i ON log (0 * x)',
        `(x); ${trigger('BEFORE INSERT ON log', "SELECT RAISE(ABORT, 'no')", 'h')}`,
        `(n integer PRIMARY KEY, x); INSERT INTO log VALUES (0, 0);
          CREATE TABLE n (x REFERENCES log); INSERT INTO n VALUES (0);
          ${trigger('AFTER INSERT ON log', 'DELETE FROM log', 'h')}`,
      ].map((rest) => `${A} CREATE TABLE log ${rest}; ${APPEND}`),
    ].map((schema) => [schema, 'adds the trigger "g"']),
  ])('is reported: %s', async (schema, message) => {
    const { old, current, changes } = await compare(A, schema);

    await old.run(WRITES);
    await expect(current.run(WRITES)).rejects.toThrow('SQLITE_');
    expect(changes.join('\n')).toContain(message);
  });

  it.each([
    ['WHEN NEW.a OR NEW.b', 'WHEN NEW.a', 'changes the trigger'],
    ['', 'WHEN NEW.a', 'changes the trigger'],
    ['WHEN NEW.a', 'WHEN NEW.a AND NEW.b', 'changes the trigger'],
    ['WHEN NEW.a', 'WHEN CASE WHEN 0 OR NEW.a OR 0 THEN 0 END', 'changes the trigger'],
    ['WHEN NEW.a', 'WHEN NEW.a OR json(NEW.b)', 'a function that can fail'],
  ])('is reported if a trigger goes from "%s" to "%s"', async (before, after, message) => {
    const { changes } = await compare(logged(before), logged(after));

    expect(changes).toEqual([expect.stringContaining(message)]);
  });

  const cascade = 'CREATE TABLE n (x PRIMARY KEY REFERENCES t ON DELETE CASCADE);';
  it.each([
    ['CREATE TABLE n (x REFERENCES t)', ''],
    ['CREATE TABLE n (x NOT NULL REFERENCES t ON DELETE SET NULL)', ''],
    [`${cascade} CREATE TABLE m (x REFERENCES n)`, 'INSERT INTO m VALUES (1)'],
    [cascade + trigger('BEFORE DELETE ON n', "SELECT RAISE(ABORT, 'no')"), ''],
  ])('is reported if new rows block a delete: %s', async (schema, rows) => {
    const { current, changes } = await compare(A, A + schema);
    await current.run(`INSERT INTO t (id) VALUES (1); INSERT INTO n VALUES (1); ${rows}`);

    await expect(current.run('DELETE FROM t')).rejects.toThrow('SQLITE_CONSTRAINT');
    expect(changes).toEqual([expect.stringMatching(/key "n" \("x"\).* deletes from "t"/)]);
  });

  it.each([
    ['CREATE VIEW g AS SELECT b FROM t JOIN u', 'SELECT * FROM g'],
    ['CREATE VIEW g AS SELECT * FROM t UNION SELECT * FROM u', 'SELECT * FROM g'],
    [trigger('BEFORE DELETE ON t', 'INSERT INTO u SELECT * FROM t'), 'DELETE FROM t'],
    [trigger('AFTER DELETE ON u', 'INSERT INTO t VALUES (1, 2)'), 'DELETE FROM u'],
  ])('is reported if a new column breaks %s', async (object, statement) => {
    const rest = `CREATE TABLE u (x, b); ${object}`;
    const { old, current, changes } = await compare(A + rest, AB + rest);

    await old.run(statement);
    await expect(current.run(statement)).rejects.toThrow('SQLITE_ERROR');
    expect(changes).toEqual([expect.stringMatching(/"t"."b", which can break the \w+ "g"/)]);
  });
});

describe('a change that removes behavior', () => {
  const index = `${A} CREATE INDEX i ON t (a)`;
  const fts = (columns: string) => `CREATE VIRTUAL TABLE f USING fts5 (${columns})`;
  it.each([
    [t('a int'), A, 'changes the type of the column "t"."a" from int to text'],
    [t('a text COLLATE NOCASE'), A, 'changes the collation of the column "t"."a"'],
    [t('a text DEFAULT 1'), A, 'drops the default of the column "t"."a"'],
    [t('a text UNIQUE'), A, 'drops the unique constraint "t" ("a")'],
    [t('a text CHECK (a > 0)'), A, 'drops the constraint CHECK (a > 0) of "t"'],
    [t('a text REFERENCES t'), A, 'drops or changes the foreign key "t" ("a")'],
    [t('a text', 'STRICT'), A, 'removes STRICT from the table "t"'],
    [
      t('a text NOT NULL ON CONFLICT IGNORE'),
      t('a text NOT NULL'),
      'changes the ON CONFLICT clause of the column "t"."a"',
    ],
    [A.replace('KEY', 'KEY AUTOINCREMENT'), A, 'removes AUTOINCREMENT from the table "t"'],
    [AB + COPY, AB, 'drops the trigger "g"'],
    [A, t('a text array'), 'changes the type of the column "t"."a" from text to text array'],
    [index, '', 'drops the table "t"'],
    [index.replace('INDEX', 'UNIQUE INDEX'), index, 'drops the unique index "i" on "t"'],
    ["CREATE VIEW v AS SELECT 'a'", "CREATE VIEW v AS SELECT 'A'", 'changes the view "v"'],
    [fts('a'), fts('b'), 'changes the virtual table "f"'],
    [fts('a'), '', 'drops the virtual table "f"'],
  ])('is reported: %s to %s', async (before, after, message) => {
    expect((await compare(before, after)).changes).toEqual([message]);
  });
});

describe('an accepted constraint', () => {
  const accepted = ['unique t(a)', 'FOREIGN KEY "t" ("b")'];

  it.each([
    [AB, t('a text UNIQUE, b text REFERENCES t')],
    [A, `${AB} CREATE UNIQUE INDEX i ON t (a)`],
    [t('a text UNIQUE, b REFERENCES t'), t('a text, b REFERENCES t ON DELETE CASCADE')],
  ])('passes: %s to %s', async (before, after) => {
    expect((await compare(before, after)).changes).not.toEqual([]);
    expect((await compare(before, after, accepted)).changes).toEqual([]);
  });

  it.each([
    [t('a text, b text UNIQUE'), 'adds the unique constraint "t" ("b")'],
    [t('a text, b text REFERENCES missing'), 'does not refer to a unique key'],
    [t('a text NOT NULL UNIQUE, b text'), 'NOT NULL'],
    [`${AB} CREATE UNIQUE INDEX i ON t (a) WHERE json(a)`, 'does not accept every value'],
  ])('hides no other change: %s', async (after, message) => {
    expect((await compare(AB, after, accepted)).changes).toEqual([
      expect.stringContaining(message),
    ]);
  });
});
