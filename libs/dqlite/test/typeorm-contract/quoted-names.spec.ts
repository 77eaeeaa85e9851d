/** Contract: an unknown name in double quotes is an error. `node:sqlite` is the reference, because it has that rule too. */
import { DatabaseSync } from 'node:sqlite';
import { type QueryRunner, TableColumn } from 'typeorm';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { startCluster } from '../../src/client/node.fixture.js';
import * as statementSplitter from '../../src/sql/split-statements.js';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

const SETUP = [
  'CREATE TABLE orders (id integer PRIMARY KEY, status text, "a ""b"" `c`" text, paid datetime)',
  "INSERT INTO orders (status) VALUES ('paid'), ('paid'), ('draft')",
  'CREATE TABLE history (status text, raise integer)',
];
const MISSING = /no such column: state\b.*single quotes/;
const STATE = `SELECT (SELECT group_concat(status) FROM orders) AS orders, group_concat(sql) AS schema FROM sqlite_master`;

/** Each is valid with `status` in place of `state`. */
const READS = [
  'SELECT "state" FROM orders',
  'SELECT ("state"), lower("state") COLLATE nocase, max("state") FROM "orders" "o"',
  'SELECT *, upper( "state" ) FROM orders',
  'SELECT * FROM (SELECT count("state"), "state" || \'`\' || "id" FROM orders)',
  'SELECT id FROM orders WHERE id IS DISTINCT FROM "state"',
  'SELECT id FROM orders ORDER BY "state"',
  'SELECT count(*) AS n FROM orders GROUP BY id HAVING "state" <> \'\'',
  'SELECT o.id FROM orders o JOIN orders p ON p.id = o.id WHERE EXISTS (SELECT "state" FROM history)',
  'WITH "w" AS (SELECT "state" FROM orders) SELECT * FROM "w"',
  'SELECT length("a ""b"" `c`"), length(`id`) + "id", "state" AS "x" FROM orders',
];
const WRITES = [
  'DELETE FROM "orders" WHERE "state" <> \'paid\'',
  'UPDATE "orders" SET "status" = "state"',
  'UPDATE history SET raise = 5 WHERE "state" <> \'\'',
  'INSERT INTO "history"("status") SELECT "state" FROM "orders"',
  'INSERT INTO "history" ("status") VALUES ((SELECT "state" FROM orders))',
  'INSERT INTO orders (id) VALUES (1) ON CONFLICT ("id") DO UPDATE SET "status" = "state"',
  'DELETE FROM orders RETURNING upper("state")',
];
const DEFINITIONS = [
  'CREATE TABLE t ("status" text CHECK ("state" <> \'\'))',
  'CREATE TABLE t (status text, low text, CONSTRAINT "c" CHECK (CAST("low" AS "text") <= "state" COLLATE "nocase"))',
  'CREATE TABLE t (status text, upper text AS (upper("state")) STORED)',
  'CREATE TABLE t (status text, UNIQUE ("state"))',
  'CREATE TABLE t AS SELECT "state", length("id") FROM orders',
  'ALTER TABLE "orders" ADD COLUMN "n" text CHECK ("n" <> "state")',
  'ALTER TABLE orders ADD n text AS (upper("state"))',
  'CREATE UNIQUE INDEX "i" ON "orders" ("id", "state" DESC)',
  'CREATE INDEX i ON orders (lower("state"))',
  'CREATE INDEX i ON orders (id) WHERE "state" = \'paid\'',
  'CREATE VIEW "v" ("a") AS SELECT "state" FROM "orders" -- a comment',
  'CREATE TRIGGER g AFTER INSERT ON history BEGIN DELETE FROM orders WHERE "state" <> NEW."status"; END',
  `CREATE TRIGGER g BEFORE UPDATE OF "status" ON "history" WHEN (SELECT max("state") FROM orders) = old.status
   BEGIN SELECT RAISE(ABORT, "It is paid"); END`,
  `CREATE TRIGGER g AFTER DELETE ON history BEGIN SELECT CASE WHEN OLD.status = '' THEN RAISE(IGNORE) END;
   INSERT INTO history (status) SELECT "state" FROM orders; END`,
];

const corrected = (sql: string) => sql.replaceAll('"state"', '"status"');

function onReference(sql: string) {
  using reference = new DatabaseSync(':memory:');
  for (const statement of SETUP) reference.exec(statement);
  return reference
    .prepare(sql)
    .all()
    .map((row) => ({ ...row }));
}

describe.each(ENGINES)('a name in double quotes on $name', (engine) => {
  const databases = databasesOn(engine);
  let db: DqliteDataSource;

  beforeEach(async () => {
    db = await databases.open({});
    for (const sql of SETUP) await db.query(sql);
    return () => db.destroy();
  });

  async function stream(sql: string) {
    await using runner = db.createQueryRunner();
    return await (await runner.stream(sql)).toArray();
  }

  const storedText = async (name: string) =>
    (await db.query('SELECT sql FROM sqlite_master WHERE name = ?', [name]))[0].sql;

  it.each([...READS, ...WRITES])('must exist in %s', async (sql) => {
    expect(() => onReference(sql)).toThrow('no such column');
    const before = await db.query(STATE);

    await expect(db.query(sql)).rejects.toThrow(MISSING);
    await expect(db.transaction((manager) => manager.query(sql))).rejects.toThrow(MISSING);
    await expect(db.batch([{ sql }])).rejects.toThrow(MISSING);

    expect(await db.query(STATE)).toEqual(before);
    await db.query(corrected(sql));
  });

  it.each(READS)('keeps the names of the result of %s', async (misspelled) => {
    const sql = corrected(misspelled);
    const expected = onReference(sql);

    expect(await db.query(sql)).toEqual(expected);
    expect(await db.query(sql)).toEqual(expected);
    expect(await db.transaction((manager) => manager.query(sql))).toEqual(expected);
    expect((await db.batch([{ sql }]))[0].records).toEqual(expected);
    expect(await stream(sql)).toEqual(expected);
    await expect(stream(misspelled)).rejects.toThrow(MISSING);
  });

  it('keeps the names of RETURNING', async () => {
    const sql = 'DELETE FROM orders WHERE "id" = 1 RETURNING "id", upper("status")';
    expect(await db.query(sql)).toEqual(onReference(sql));
  });

  it('must exist in the fragments of a query builder', async () => {
    const builder = () => db.createQueryBuilder().select('o.id').from('orders', 'o');
    await expect(builder().where(`"state" <> 'paid'`).getRawMany()).rejects.toThrow(MISSING);
    await expect(builder().addSelect('"state"', 's').getRawMany()).rejects.toThrow(MISSING);
    await expect(
      db.createQueryBuilder().delete().from('orders').where(`"state" <> 'paid'`).execute(),
    ).rejects.toThrow(MISSING);
  });

  it('must still exist when a prepared statement runs again', async () => {
    const sql = `DELETE FROM orders WHERE "paid" = 'paid'`;
    for (let run = 0; run < 3; run += 1) await db.query(sql);
    await db.query('ALTER TABLE orders DROP COLUMN paid');
    await expect(db.query(sql)).rejects.toThrow('no such column: paid');
  });

  it.each(DEFINITIONS)('must exist in %s', async (sql) => {
    const before = await db.query(STATE);

    await expect(db.query(sql)).rejects.toThrow(MISSING);
    await db.transaction((manager) => expect(manager.query(sql)).rejects.toThrow(MISSING));

    expect(await db.query(STATE)).toEqual(before);
    await db.query(corrected(sql));
    expect((await db.query(STATE))[0].schema.replace(SETUP[0]?.slice(0, -1), '')).not.toContain(
      '`',
    );
  });

  it('must exist when a view or a trigger is used, if it was created before its table', async () => {
    await db.query(`CREATE VIEW v AS SELECT "state" FROM later`);
    await db.query(
      `CREATE TRIGGER g AFTER INSERT ON history BEGIN DELETE FROM later WHERE "state" <> 'paid'; END`,
    );
    await db.query('CREATE TABLE later (status text)');

    await expect(db.query('SELECT * FROM v')).rejects.toThrow(MISSING);
    await expect(db.query("INSERT INTO history (status) VALUES ('')")).rejects.toThrow(MISSING);
    await db.query('ALTER TABLE later ADD COLUMN state text');
    expect(await db.query('SELECT * FROM v')).toEqual([]);
  });

  it.each([
    ['view', 'CREATE VIEW d AS SELECT "paid" FROM orders'],
    [
      'trigger',
      'CREATE TRIGGER d AFTER INSERT ON history BEGIN DELETE FROM orders WHERE "Paid" <> 2; END',
    ],
  ])('keeps its column from being dropped in a %s', async (type, sql) => {
    await db.query(sql);
    const drop = 'ALTER TABLE orders DROP paid';

    await expect(db.query(drop)).rejects.toThrow(`The ${type} d would fail`);
    await db.transaction((manager) =>
      expect(manager.query(drop)).rejects.toThrow('no such column'),
    );

    expect(await db.query('SELECT paid FROM orders')).toHaveLength(3);
    await db.query('ALTER TABLE orders DROP COLUMN status');
  });

  describe('in a stored view or trigger', () => {
    const DEPENDENTS = [
      'CREATE TABLE accounts (id integer, state text)',
      "INSERT INTO accounts VALUES (1, 'open'), (2, 'locked')",
      'CREATE VIEW everyone AS SELECT * FROM accounts',
      `CREATE VIEW direct AS SELECT count("id") FROM "accounts" WHERE "state" <> 'locked'`,
      `CREATE VIEW indirect AS SELECT id FROM Everyone WHERE "state" <> 'locked'`,
      `CREATE TRIGGER g AFTER INSERT ON history BEGIN DELETE FROM accounts WHERE "state" <> 'locked'; END`,
    ];
    const USES = [
      'SELECT * FROM direct',
      'SELECT * FROM indirect',
      "INSERT INTO history (status) VALUES ('')",
    ];
    const OBJECTS = "SELECT sql FROM sqlite_master WHERE type IN ('view', 'trigger')";
    const LOSSES: Record<string, string[]> = {
      'a new table': ['DROP TABLE accounts', 'CREATE TABLE accounts (id, status)'],
      'a copy': ['DROP TABLE accounts', 'CREATE TABLE main.ACCOUNTS AS SELECT 1 AS id'],
      'a virtual table': ['DROP TABLE accounts', 'CREATE VIRTUAL TABLE accounts USING fts5(id)'],
      'a renamed table': [
        'PRAGMA legacy_alter_table = ON',
        'CREATE TABLE copy (id, status)',
        'DROP TABLE accounts',
        "ALTER TABLE copy RENAME TO 'accounts'",
        'PRAGMA legacy_alter_table = OFF',
      ],
    };

    beforeEach(async () => {
      for (const sql of DEPENDENTS) await db.query(sql);
    });

    async function runAll(statements: readonly string[], inTransaction = false) {
      await using runner = db.createQueryRunner();
      if (inTransaction) await runner.startTransaction();
      for (const sql of statements) await runner.query(sql);
      if (inTransaction) await runner.commitTransaction();
    }

    const storeAsWritten = (...definitions: string[]) =>
      runAll(['PRAGMA writable_schema = ON', ...definitions, 'PRAGMA writable_schema = OFF']);

    it.each(Object.keys(LOSSES).flatMap((loss) => [[loss, true] as const, [loss, false] as const]))(
      'fails after %s has lost the column (in a transaction: %s)',
      async (loss, inTransaction) => {
        await runAll(LOSSES[loss] ?? [], inTransaction);

        for (const sql of USES) await expect(db.query(sql)).rejects.toThrow(MISSING);
        await runAll(['CREATE TABLE other (a)', 'DROP TABLE other', 'DROP VIEW direct']);
      },
    );

    it.each([
      [['DROP VIEW everyone', 'CREATE VIEW everyone AS SELECT "id" FROM accounts']],
      [['ALTER TABLE accounts RENAME state TO status', 'ALTER TABLE accounts ADD other']],
    ])('fails after the underlying view has lost the column in %j', async (statements) => {
      await runAll(statements);

      await expect(db.query('SELECT * FROM indirect')).rejects.toThrow(MISSING);
      expect(await db.query('SELECT * FROM direct')).toEqual([{ 'count("id")': 1 }]);
    });

    it('fails on a connection that has already used the view', async () => {
      await using other = db.createQueryRunner();
      await other.connect();
      await other.query('SELECT id FROM indirect');
      await runAll(LOSSES['a new table'] ?? []);
      await expect(other.query('SELECT id FROM indirect')).rejects.toThrow(MISSING);
    });

    it.each<[string, (runner: QueryRunner) => Promise<void>]>([
      ['dropColumn', (runner) => runner.dropColumn('accounts', 'state')],
      ['renameColumn', (runner) => runner.renameColumn('accounts', 'state', 'status')],
    ])('keeps %s() from losing the column', async (_, rebuild) => {
      await runAll(['DROP VIEW direct', 'DROP TRIGGER g']);
      await using runner = db.createQueryRunner();

      await expect(rebuild(runner)).rejects.toThrow('no such column: state');

      expect(await runner.query('SELECT * FROM indirect')).toEqual([{ id: 1 }]);
    });

    it('keeps its text if the table returns with the column, or after a rollback', async () => {
      const before = await db.query(OBJECTS);
      await using runner = db.createQueryRunner();
      await runner.startTransaction();
      for (const sql of LOSSES['a new table'] ?? []) await runner.query(sql);
      await runner.rollbackTransaction();
      await runAll(['DROP TABLE accounts', ...DEPENDENTS.slice(0, 2)]);

      expect(await db.query(OBJECTS)).toEqual(before);
      expect(await runner.query('SELECT * FROM indirect')).toEqual([{ id: 1 }]);
    });

    it('works again when the column returns', async () => {
      await runAll([...(LOSSES['a new table'] ?? []), 'ALTER TABLE accounts ADD state']);
      await db.query("INSERT INTO accounts (id, state) VALUES (1, 'open'), (2, 'locked')");
      expect(await db.query('SELECT * FROM indirect')).toEqual([{ id: 1 }]);
    });

    it.each<[string, (runner: QueryRunner) => Promise<unknown>]>([
      ['ADD COLUMN', (runner) => runner.query('ALTER TABLE accounts ADD closed text')],
      [
        'addColumn()',
        (runner) =>
          runner.addColumn(
            'accounts',
            new TableColumn({ name: 'closed', type: 'text', isNullable: true }),
          ),
      ],
    ])('is a column again after %s, if an earlier release has lost it', async (_, add) => {
      await storeAsWritten(
        'CREATE VIEW trash AS SELECT "id" FROM accounts WHERE "closed" IS NOT NULL',
      );
      const before = await db.query(OBJECTS);
      await using runner = db.createQueryRunner();

      await runner.startTransaction();
      await runner.query('PRAGMA legacy_alter_table = ON');
      await add(runner);
      await runner.commitTransaction();

      expect(await runner.query('SELECT * FROM trash')).toEqual([]);
      expect(await runner.query(OBJECTS)).toEqual(before);
    });

    it.each([
      [['ALTER TABLE accounts ADD other']],
      [['CREATE TEMP TABLE accounts (id)', 'DROP TABLE temp.accounts']],
      [
        [
          'DROP TABLE accounts',
          'DROP TABLE orders',
          ...DEPENDENTS.slice(0, 2),
          ...SETUP.slice(0, 1),
        ],
      ],
      [['DROP TABLE accounts', 'CREATE TABLE accounts (id)', 'ALTER TABLE accounts ADD state']],
    ])('keeps its text and its result columns after %j', async (statements) => {
      await storeAsWritten(
        'CREATE VIEW named AS SELECT "open", max("state") FROM accounts',
        'CREATE VIEW joined AS SELECT "open" FROM accounts, orders',
        'CREATE TRIGGER h AFTER DELETE ON history BEGIN UPDATE accounts SET "state" = "open"; DELETE FROM later WHERE a = "open"; END',
      );
      const before = await db.query(OBJECTS);

      await runAll([...statements, 'CREATE TABLE later (a)', 'DELETE FROM history'], true);

      expect(await db.query(OBJECTS)).toEqual(before);
      const [row] = await db.query('SELECT * FROM named');
      expect(Object.keys(row)).toEqual(['"open"', 'max("state")']);
    });

    it.each([
      ['is also a string', `SELECT "state" UNION SELECT id FROM accounts WHERE "state" <> ''`],
      ['is next to a missing table', `SELECT 1 FROM accounts, later WHERE "state" <> ''`],
      ['is next to another lost column', `SELECT accounts.id FROM accounts WHERE "state" <> ''`],
    ])('fails after the loss of a column whose name %s', async (_, query) => {
      await storeAsWritten(`CREATE VIEW v AS ${query}`);

      await runAll([
        'DROP TABLE accounts',
        'CREATE TABLE accounts (a)',
        'ALTER TABLE accounts ADD id',
        'CREATE TABLE later (b)',
      ]);

      await expect(db.query('SELECT * FROM v')).rejects.toThrow(MISSING);
    });

    it('is not tokenized for a statement on an unrelated table', async () => {
      const tokenized = vi.spyOn(statementSplitter, 'splitStatements');
      onTestFinished(() => tokenized.mockRestore());

      await runAll(['CREATE TABLE count_of (a)', 'DROP TABLE count_of', 'CREATE TABLE acc (a)']);

      const texts = tokenized.mock.calls.map(([sql]) => sql);
      expect(texts).toContain('DROP TABLE count_of');
      expect(texts.filter((sql) => DEPENDENTS.includes(sql))).toEqual([]);
    });

    it('stays a string if it was one, and stays a name if it was one', async () => {
      await storeAsWritten(
        'CREATE VIEW broken AS SELECT "text" FROM missing',
        `CREATE VIEW mixed AS SELECT "id" AS n, (SELECT "open") AS "open" FROM everyone WHERE "state" = "open"`,
        'CREATE TRIGGER h AFTER DELETE ON history BEGIN INSERT INTO accounts VALUES (3, "open"); END',
      );
      await db.query("INSERT INTO history (status) VALUES ('')");

      await runAll(['DROP TABLE accounts', ...DEPENDENTS.slice(0, 2), 'DELETE FROM history']);
      expect(await db.query('SELECT * FROM mixed')).toEqual([
        { n: 1, open: 'open' },
        { n: 3, open: 'open' },
      ]);

      await runAll(LOSSES['a new table'] ?? []);
      await expect(db.query('SELECT * FROM mixed')).rejects.toThrow(MISSING);
    });
  });

  it('is a string in a default, as on the reference', async () => {
    await db.query('CREATE TABLE t (status text DEFAULT "new")');
    await db.query('INSERT INTO t DEFAULT VALUES');
    expect(await db.query('SELECT * FROM t')).toEqual([{ status: 'new' }]);
  });

  it('stays a string in the definitions that were stored with writable_schema', async () => {
    const definitions = {
      t: 'CREATE TABLE t (status text CHECK (status <> "bad"))',
      v: 'CREATE VIEW v AS SELECT "fixed" AS kind FROM t',
      g: 'CREATE TRIGGER g AFTER INSERT ON t BEGIN INSERT INTO history (status) VALUES ("added"); END',
    };
    await using runner = db.createQueryRunner();
    await runner.query('PRAGMA writable_schema = ON');
    for (const sql of Object.values(definitions)) await runner.query(sql);
    await runner.query('PRAGMA writable_schema = OFF');

    await expect(runner.query('CREATE VIEW w AS SELECT "state"')).rejects.toThrow(MISSING);
    await db.query(definitions.t.replace('TABLE', 'TABLE IF NOT EXISTS'));
    await db.query('CREATE VIEW w AS SELECT "kind" FROM v');
    await db.query("INSERT INTO t VALUES ('good')");
    await expect(db.query("INSERT INTO t VALUES ('bad')")).rejects.toThrow('CHECK');
    expect(await db.query('SELECT "kind", "status" FROM w, history')).toEqual([
      { kind: 'fixed', status: 'added' },
    ]);
    for (const [name, sql] of Object.entries(definitions)) expect(await storedText(name)).toBe(sql);
  });
});

it('rejects an unknown name in double quotes on the client without TypeORM', async () => {
  await using cluster = await startCluster(1);
  const client = cluster.client({ database: 'quoted', groupCommit: true });
  await client.exec(SETUP.join(';'));

  await expect(client.exec(`SELECT 1; ${WRITES[0]}`)).rejects.toThrow(MISSING);
  await expect(client.exec(`${WRITES[0]}`)).rejects.toThrow(MISSING);
  expect(await client.query('SELECT count("id") FROM orders')).toEqual({
    columns: ['count("id")'],
    rows: [[3]],
  });
});
