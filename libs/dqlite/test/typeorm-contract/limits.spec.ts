/** Contract: streams, cancellation, deadlines, full pools, and a database that is not open. */
import { Column, Entity, EntitySchema, PrimaryColumn, QueryFailedError } from 'typeorm';
import { beforeEach, describe, expect, it } from 'vitest';
import { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './engines.fixture.js';
import { Audited, Author, Book, Item, Tag } from './entities.fixture.js';

const ENTITIES = [Author, Book, Tag, Item, Audited];
const FILL = `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 50000)
  INSERT INTO item (name, amount) SELECT 'name ' || i, i FROM n`;
/** Takes about a second. Only the pinned engine and the embedded one can interrupt it. */
const LONG =
  'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 3000000) SELECT max(i) AS m FROM n';

@Entity()
class Wrong {
  @PrimaryColumn()
  id!: number;

  @Column()
  thing!: object;
}

describe.each(ENGINES)('limits on $name', (engine) => {
  const databases = databasesOn(engine);
  let dataSource: DqliteDataSource;

  beforeEach(async () => {
    dataSource = await databases.open({ entities: ENTITIES, poolSize: 2 });
  });

  it('streams fifty thousand rows in constant memory', async () => {
    await dataSource.query(FILL);
    const stream = await dataSource.getRepository(Item).createQueryBuilder('it').stream();
    let count = 0;
    let sum = 0;
    let buffered = 0;
    for await (const row of stream) {
      count += 1;
      sum += Number(row.it_amount);
      buffered = Math.max(buffered, stream.readableLength);
    }
    expect([count, sum]).toEqual([50_000, (50_000 * 50_001) / 2]);
    expect(buffered).toBeLessThanOrEqual(64);
  });

  it('releases the connection when a stream is closed early or fails', async () => {
    await dataSource.query(FILL);
    for (let i = 0; i < 5; i += 1) {
      const stream = await dataSource.getRepository(Item).createQueryBuilder('it').stream();
      for await (const row of stream) {
        expect(row.it_name).toBe('name 1');
        break;
      }
    }
    const runner = dataSource.createQueryRunner();
    const failing = await runner.stream('SELECT abs(amount - 9223372036854775807 - 2) FROM item');
    await expect(failing.toArray()).rejects.toBeInstanceOf(QueryFailedError);
    await runner.release();
    expect(await dataSource.getRepository(Item).count()).toBe(50_000);
  });

  it('serves internal calls while the application holds every connection', async () => {
    const runners = [dataSource.createQueryRunner(), dataSource.createQueryRunner()];
    for (const runner of runners) await runner.connect();
    const count = () => dataSource.readTransaction((manager) => manager.count(Item));

    await expect(dataSource.withOptions({ deadlineMs: 50 }, count)).rejects.toThrow(
      'free connection',
    );
    expect(await dataSource.withOptions({ internal: true }, count)).toBe(0);
    for (const runner of runners) await runner.release();
  });

  it('streams integers beyond 2^53 exactly', async () => {
    const runner = dataSource.createQueryRunner();
    const stream = await runner.stream('SELECT ? AS big, 2 AS small', [2n ** 60n + 1n]);
    expect(await stream.toArray()).toEqual([{ big: 2n ** 60n + 1n, small: 2 }]);
    await runner.release();
  });

  it('interrupts a statement when its signal aborts, and stays usable', async () => {
    const controller = new AbortController();
    setTimeout(() => controller.abort(), 50);
    const running = dataSource.withOptions({ signal: controller.signal }, () =>
      dataSource.query(LONG),
    );
    await expect(running).rejects.toMatchObject({ driverError: { code: 'ABORTED' } });
    expect(await dataSource.query('SELECT 1 AS one')).toEqual([{ one: 1 }]);
  });

  it('interrupts a statement at the deadline', async () => {
    const running = dataSource.withOptions({ deadlineMs: 60 }, () => dataSource.query(LONG));
    await expect(running).rejects.toMatchObject({ driverError: { code: 'TIMEOUT' } });
  });

  it('applies the deadline to everything in the scope, and rolls back the transaction', async () => {
    const outer = dataSource.withOptions({ deadlineMs: 80 }, () =>
      dataSource.transaction(async (manager) => {
        await manager.insert(Item, { name: 'undone' });
        await dataSource.withOptions({ deadlineMs: 60_000 }, () => manager.query(LONG));
      }),
    );
    await expect(outer).rejects.toMatchObject({ driverError: { code: 'TIMEOUT' } });
    expect(await dataSource.getRepository(Item).count()).toBe(0);
    await dataSource.getRepository(Item).insert({ name: 'next writer' });
  });

  it('does not start a statement with an aborted signal', async () => {
    const aborted = dataSource.withOptions({ signal: AbortSignal.abort() }, () =>
      dataSource.getRepository(Item).insert({ name: 'never' }),
    );
    await expect(aborted).rejects.toMatchObject({ driverError: { code: 'ABORTED' } });
    expect(await dataSource.getRepository(Item).count()).toBe(0);
  });

  it('times out waiting for a connection from a full pool, and for the write lock', async () => {
    const runners = [dataSource.createQueryRunner(), dataSource.createQueryRunner()];
    await Promise.all(runners.map((runner) => runner.connect()));
    await Promise.all(runners.map((runner) => runner.query('SELECT 1')));
    const waiting = dataSource.withOptions({ deadlineMs: 50 }, () =>
      dataSource.createQueryRunner().connect(),
    );
    await expect(waiting).rejects.toMatchObject({ code: 'TIMEOUT' });
    // Writers have a dedicated connection, so a full pool does not block them.
    await dataSource.getRepository(Item).insert({ name: 'a' });
    await runners[0]?.startTransaction();
    const writer = dataSource.withOptions({ deadlineMs: 50 }, () =>
      dataSource.getRepository(Item).insert({ name: 'b' }),
    );
    await expect(writer).rejects.toMatchObject({ driverError: { code: 'TIMEOUT' } });
    await Promise.all(runners.map((runner) => runner.release()));
    await dataSource.getRepository(Item).insert({ name: 'b' });
  });

  it('rejects connection settings unless a query runner keeps the connection', async () => {
    for (const sql of ['PRAGMA foreign_keys = OFF', 'CREATE TEMP TABLE t (a)']) {
      await expect(dataSource.query(sql)).rejects.toMatchObject({
        driverError: { code: 'STATEMENT_REFUSED' },
      });
    }
    await dataSource.query('PRAGMA foreign_keys = ON');
    const runner = dataSource.createQueryRunner();
    await runner.query('PRAGMA foreign_keys = OFF');
    expect(await runner.query('PRAGMA foreign_keys')).toEqual([{ foreign_keys: 0 }]);
    await runner.release();
    expect(await dataSource.query('PRAGMA foreign_keys')).toEqual([{ foreign_keys: 1 }]);
  });

  it("reads joined entities whose column names exceed dqlite's header size", async () => {
    const text = { type: String, nullable: true };
    const columns = Array.from({ length: 80 }, (_, i) => [`aPropertyWithALongName${i}`, text]);
    const wide = new EntitySchema<Record<string, unknown>>({
      name: 'Wide',
      columns: {
        id: { type: Number, primary: true, generated: true },
        ...Object.fromEntries(columns),
      },
      relations: { other: { type: 'many-to-one', target: 'Wide', cascade: true } },
    });
    const source = await databases.open({ entities: [wide] });
    const rows = source.getRepository('Wide');
    const other = { aPropertyWithALongName79: 'other' };
    await rows.save({ aPropertyWithALongName0: 'one', other });
    const find = { where: { aPropertyWithALongName0: 'one' }, relations: { other: true } };

    expect(await rows.find(find)).toMatchObject([{ aPropertyWithALongName0: 'one', other }]);
    await source.transaction(async (manager) => {
      expect(await manager.withRepository(rows).find(find)).toMatchObject([{ other }]);
    });
    const builder = rows.createQueryBuilder('row').innerJoinAndSelect('row.other', 'other');
    expect(await (await builder.stream()).toArray()).toMatchObject([
      { row_aPropertyWithALongName0: 'one', other_aPropertyWithALongName79: 'other' },
    ]);
  });

  it('rejects entities of other databases before it opens the engine', async () => {
    const elsewhere = new EntitySchema({
      name: 'Elsewhere',
      database: 'other.sqlite',
      columns: { id: { type: Number, primary: true } },
    });
    const name = databases.fresh();
    const wrong = new DqliteDataSource({
      engine: () => databases.engine(name),
      entities: [elsewhere],
    });
    await expect(wrong.buildMetadatasEarly()).rejects.toThrow(
      "The entity Elsewhere: it names the database 'other.sqlite'",
    );
  });

  it('names the column whose type SQLite does not support', async () => {
    const engine = databases.engine(databases.fresh());
    const rejected = new DqliteDataSource({ engine, entities: [Wrong] }).buildMetadatasEarly();
    await expect(rejected).rejects.toThrow('Data type "Object" in "Wrong.thing" is not supported');
  });

  it('rejects connection options', () => {
    const engine = databases.engine(databases.fresh());
    const options = { engine, database: 'other.sqlite' };
    expect(() => new DqliteDataSource(options)).toThrow("The option 'database' of a DqliteDataS");
  });

  it('provides repositories before the database is open', async () => {
    const name = databases.fresh();
    const closed = new DqliteDataSource({
      engine: () => databases.engine(name),
      entities: ENTITIES,
      synchronize: true,
    });
    await closed.buildMetadatasEarly();
    const items = closed.getRepository(Item);
    expect(items.metadata.tableName).toBe('item');
    await expect(items.find()).rejects.toMatchObject({ code: 'NOT_OPEN' });
    await expect(items.insert({ name: 'a' })).rejects.toMatchObject({ code: 'NOT_OPEN' });
    await expect(items.save({ name: 'a' })).rejects.toMatchObject({ code: 'NOT_OPEN' });
    await expect(closed.transaction(async () => 1)).rejects.toMatchObject({ code: 'NOT_OPEN' });

    await closed.initialize();
    expect(await items.save({ name: 'a' })).toMatchObject({ id: 1 });
    await closed.destroy();
    await expect(items.find()).rejects.toMatchObject({ code: 'NOT_OPEN' });
    await closed.initialize();
    expect(await items.find()).toHaveLength(1);
    await closed.destroy();
  });
});
