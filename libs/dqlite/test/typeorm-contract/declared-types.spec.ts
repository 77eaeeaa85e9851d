/**
 * Contract: values come back as they are stored, whatever the declared type of their column. This includes tables
 * created with plain SQL, by an older application or by a Go member.
 */
import 'reflect-metadata';
import { beforeEach, describe, expect, it } from 'vitest';
import {
  Column,
  Entity,
  ManyToOne,
  OneToMany,
  PrimaryColumn,
  PrimaryGeneratedColumn,
  type Relation,
} from 'typeorm';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

@Entity()
class Pool {
  @PrimaryGeneratedColumn()
  id!: number;

  @OneToMany(() => Lease, (lease) => lease.pool)
  leases!: Relation<Lease>[];
}

@Entity()
class Lease {
  @PrimaryColumn()
  id!: number;

  @Column({ type: 'boolean', nullable: true })
  isStatic!: boolean | null;

  @Column({ type: 'datetime', nullable: true })
  until!: Date | null;

  @ManyToOne(() => Pool, (pool) => pool.leases)
  pool!: Relation<Pool>;
}

const TABLES = [
  'CREATE TABLE pool (id INTEGER PRIMARY KEY)',
  'CREATE TABLE lease (id INTEGER PRIMARY KEY, isStatic BOOLEAN, until DATETIME, poolId INTEGER)',
  'CREATE TABLE item (done boolean, day date, moment timestamp)',
  `INSERT INTO item VALUES (1, '2026-01-02', '2026-01-02 03:04:05'), (NULL, NULL, NULL), (0, 1.5, 12), ('x', '', x'00')`,
];
const STORED = [
  { done: 1, day: '2026-01-02', moment: '2026-01-02 03:04:05' },
  { done: null, day: null, moment: null },
  { done: 0, day: 1.5, moment: 12 },
  { done: 'x', day: '', moment: Buffer.from([0]) },
];

describe.each(ENGINES)('declared types on $name', (engine) => {
  const databases = databasesOn(engine);
  let dataSource: DqliteDataSource;

  beforeEach(async () => {
    dataSource = await databases.open({ entities: [Pool, Lease], synchronize: false });
    for (const statement of TABLES) await dataSource.query(statement);
  });

  it('do not change the result of a query', async () => {
    expect(await dataSource.query('SELECT * FROM item')).toEqual(STORED);
    expect(await dataSource.query('SELECT done, done IS NULL AS n FROM item LIMIT 2')).toEqual([
      { done: 1, n: 0 },
      { done: null, n: 1 },
    ]);
    const builder = dataSource.createQueryBuilder().select('day').from('item', 'item');
    expect(await builder.getRawMany()).toEqual(STORED.map(({ day }) => ({ day })));
  });

  it('do not change order, parameters, names or comments of a query', async () => {
    await dataSource.query('CREATE VIEW done_items AS SELECT done AS "is ""done""" FROM item');
    expect(
      await dataSource.query(
        `/* all */ WITH i AS (SELECT rowid AS n, * FROM item WHERE typeof(done) <> ?)
         SELECT day, done AS "D", moment FROM i ORDER BY n DESC LIMIT ? -- the last`,
        ['text', 2],
      ),
    ).toEqual([
      { day: 1.5, D: 0, moment: 12 },
      { day: null, D: null, moment: null },
    ]);
    expect(await dataSource.query('SELECT * FROM done_items WHERE 1')).toEqual(
      STORED.map(({ done }) => ({ 'is "done"': done })),
    );
    expect(
      await dataSource.query('SELECT max(done), count(*) AS n FROM item WHERE done < 5'),
    ).toEqual([{ 'max(done)': 1, n: 2 }]);
  });

  it.each([2, 8])('allow SELECT * from %i tables with the same column names', async (count) => {
    const tables = Array.from({ length: count }, (_, at) => `item t${at}`);
    const rows = await dataSource.query(`SELECT * FROM ${tables.join()} LIMIT 1`);
    expect(rows).toMatchObject(STORED.slice(0, 1));
  });

  it('do not change the results of a stream or of a read in a transaction', async () => {
    const runner = dataSource.createQueryRunner();
    try {
      const rows: unknown[] = [];
      for await (const row of await runner.stream('SELECT * FROM item')) rows.push(row);
      expect(rows).toEqual(STORED);
      await runner.startTransaction();
      await runner.query('CREATE TABLE later (flag boolean)');
      await runner.query('INSERT INTO later VALUES (NULL)');
      expect(await runner.query('SELECT flag FROM later')).toEqual([{ flag: null }]);
      await runner.commitTransaction();
    } finally {
      await runner.release();
    }
    expect(await dataSource.query('SELECT * FROM later')).toEqual([{ flag: null }]);
  });

  it('do not change the rows that a write returns', async () => {
    const written = { done: null, day: null, moment: 7 };
    const insert = 'INSERT INTO item VALUES (NULL, NULL, 7) RETURNING';
    expect(await dataSource.query(`${insert} *`)).toEqual([written]);
    expect(await dataSource.query(`${insert} done, "day", moment AS m, done IS NULL AS n`)).toEqual(
      [{ done: null, day: null, m: 7, n: 1 }],
    );
    expect(
      await dataSource.query('UPDATE item SET done = NULL WHERE moment = 7 RETURNING DONE'),
    ).toEqual([{ done: null }, { done: null }]);
    expect(await dataSource.query('DELETE FROM item WHERE moment = 7 RETURNING *')).toEqual([
      written,
      written,
    ]);
  });

  it('yield no entity for a join without a match, and keep NULL as null', async () => {
    await dataSource.query('INSERT INTO pool VALUES (1), (2)');
    await dataSource.query(`INSERT INTO lease VALUES (1, NULL, NULL, 2), (2, 0, '2026-01-02', 2)`);
    const pools = dataSource.getRepository(Pool);
    expect(await pools.find({ relations: { leases: true }, order: { id: 1 } })).toEqual([
      { id: 1, leases: [] },
      {
        id: 2,
        leases: [
          { id: 1, isStatic: null, until: null },
          { id: 2, isStatic: false, until: expect.anything() },
        ],
      },
    ]);
  });
});

describe.each(ENGINES)('a schema that another client changes on $name', (engine) => {
  const databases = databasesOn(engine);
  let one: DqliteDataSource;
  let other: DqliteDataSource;

  beforeEach(async () => {
    const database = databases.fresh();
    one = await databases.open({ database, entities: [] });
    other = await databases.open({ database, entities: [] });
    await one.query('CREATE TABLE known (flag boolean, day date)');
    await one.query("INSERT INTO known VALUES (NULL, '2026-01-02')");
    // Make the client cache the current schema.
    await one.query('SELECT * FROM known');
  });

  it('returns stored values unchanged from new tables', async () => {
    await other.query('CREATE TABLE later (flag boolean)');
    await other.query('INSERT INTO later VALUES (NULL), (1)');
    expect(await one.query('SELECT flag FROM later')).toEqual([{ flag: null }, { flag: 1 }]);
  });

  it('returns the current columns for a statement that ran before the change', async () => {
    await other.query('ALTER TABLE known ADD COLUMN more text');
    expect(await one.query('SELECT * FROM known')).toEqual([
      { flag: null, day: '2026-01-02', more: null },
    ]);
    await other.query('ALTER TABLE known DROP COLUMN day');
    await other.query('ALTER TABLE known ADD COLUMN last text');
    expect(await one.query('SELECT * FROM known')).toEqual([
      { flag: null, more: null, last: null },
    ]);
  });

  it('returns the current columns in RETURNING *', async () => {
    await other.query('ALTER TABLE known ADD COLUMN more text');
    await one.query('SELECT * FROM known');
    await other.query('ALTER TABLE known DROP COLUMN day');
    await other.query('ALTER TABLE known ADD COLUMN last text');
    expect(await one.query('UPDATE known SET more = 1 RETURNING *')).toEqual([
      { flag: null, more: '1', last: null },
    ]);
  });

  it('fails only the queries of a view whose table was dropped', async () => {
    await other.query('CREATE VIEW broken AS SELECT flag FROM known');
    await other.query('DROP TABLE known');
    await other.query('CREATE TABLE fine (flag boolean)');
    await other.query('INSERT INTO fine VALUES (NULL)');
    await one.query('CREATE TABLE own (x)');
    expect(await one.query('SELECT * FROM fine')).toEqual([{ flag: null }]);
    await expect(one.query('SELECT * FROM broken')).rejects.toThrow('known');
  });

  it('is still loaded for one reader when another reader aborts', async () => {
    await one.query('CREATE TABLE next (flag boolean)');
    const cancelled = new AbortController();
    const first = one.withOptions({ signal: cancelled.signal }, () =>
      one.query('SELECT flag FROM known'),
    );
    const second = one.query('SELECT flag, 2 AS n FROM known');
    cancelled.abort();
    await first.catch(() => undefined);
    expect(await second).toEqual([{ flag: null, n: 2 }]);
  });
});
