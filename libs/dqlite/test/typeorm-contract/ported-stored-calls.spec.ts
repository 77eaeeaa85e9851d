/** Contract: with `portedFrom`, a query computes ROUND() and CONCAT() as the stored schema computes the same call. */
import { EntitySchema, type ObjectLiteral } from 'typeorm';
import { describe, expect, it } from 'vitest';
import { correctFunctions } from '../../src/typeorm/values/ported/functions.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

const money = { type: 'decimal', precision: 12, scale: 2, nullable: true } as const;
const text = { type: 'varchar', nullable: true } as const;
const Price = new EntitySchema<ObjectLiteral>({
  name: 'price',
  synchronize: false,
  columns: { id: { type: 'int', primary: true }, net: money, gross: money, fee: money, note: text },
});
const GROSS = 'ROUND(net * 1.19, 2)';
const CHECK = ', CHECK (gross = round(("Net" * 1.190), 2))';
/** Other builds of SQLite may lack CONCAT(), and round differently. */

describe.each(ENGINES)('calls that the stored schema has on $name', (engine) => {
  const databases = databasesOn(engine);
  const isDqlite = engine.name === 'dqlite';

  async function open(more = '', portedFrom = 'postgres') {
    const source = await databases.open({ entities: [Price], portedFrom });
    await source.query(
      `CREATE TABLE price (id integer PRIMARY KEY, net real, gross real, fee real, note text ${more})`,
    );
    await source.query('INSERT INTO price (id, net, fee) VALUES (1, 10.5, 10.5)');
    return source;
  }

  /** The value in plain SQL, and in a query builder. */
  const valuesOf = async (source, sql: string) => [
    (await source.query(`SELECT ${sql} x FROM price p`))[0].x,
    (await source.createQueryBuilder(Price, 'p').select(sql, 'x').getRawOne()).x,
  ];
  const numbersOf = async (source, sql: string) => (await valuesOf(source, sql)).map(Number);

  it('satisfies a CHECK in every kind of write', async () => {
    const source = await open(CHECK);
    const update = (values, parameters = {}) =>
      source.createQueryBuilder().update(Price).set(values).setParameters(parameters);
    await update({ gross: () => GROSS }).execute();
    await update(
      { gross: () => 'ROUND(net * :rate, :digits)' },
      { rate: '1.19', digits: 2 },
    ).execute();
    await update({ net: '0.50', gross: () => 'ROUND(:net * 1.19, 2)' }, { net: 0.5 }).execute();
    await update({ net: () => 'net + 10', gross: () => 'ROUND((net + 10) * 1.19, 2)' }).execute();
    await update(
      { net: '10.50', gross: () => 'ROUND(:net * 1.19, 2)' },
      { net: '10.50' },
    ).execute();
    await source.batch([
      update({ gross: () => GROSS }),
      { sql: `UPDATE price SET gross = ${GROSS}` },
    ]);
    await source.query('UPDATE main.price SET gross = ROUND(price.net * $2, $1)', [2, 1.19]);
    await source.manager.save(Price, { id: 2, net: '10.50', gross: () => 'ROUND(10.5 * 1.19, 2)' });
    await source.query('INSERT INTO price VALUES (3, ?, ROUND(? * 1.19, 2), 0, 0)', [-10.5, -10.5]);
    await source.query(
      'INSERT INTO price (net, gross) SELECT fee, ROUND(fee * 1.19, 2) FROM price WHERE id = 1',
    );
    await source.query(
      'INSERT INTO price (id, net) VALUES (1, 10.5) ON CONFLICT (id) DO UPDATE SET gross = ROUND(excluded.net * 1.19, 2)',
    );
    const query = source.createQueryBuilder(Price, 'p').where('p.gross = ROUND(p.net * 1.19, 2)');
    expect(await query.getCount()).toBe(4);
    expect(await (await query.stream()).toArray()).toHaveLength(4);
  });

  it('still corrects other calls, and the same call on another table', async () => {
    const source = await open(`${CHECK}, CHECK (fee = ROUND(fee, 2))`);
    expect(await numbersOf(source, 'ROUND(fee * 1.19, 2)')).toEqual([12.5, 12.5]);
    expect(await source.query('SELECT ROUND(net * ?, 2) x FROM price', [0.19])).toEqual([{ x: 2 }]);
    await source.query(`UPDATE price SET gross = ${GROSS}, fee = ROUND(?, 2)`, [1.005]);
    expect(await numbersOf(source, 'fee')).toEqual([1.01, 1.01]);
    await source.query('CREATE TABLE other AS SELECT net FROM price');
    expect(await source.query(`SELECT ${GROSS} x FROM other`)).toEqual([{ x: 12.5 }]);
  });

  it
    .runIf(isDqlite)
    .each([
      `ALTER TABLE price ADD total AS (${GROSS})`,
      `CREATE INDEX i ON price (${GROSS})`,
      `CREATE INDEX i ON price (id) WHERE ${GROSS} > 1`,
      `CREATE VIEW v AS SELECT ${GROSS} FROM Price`,
      'CREATE TRIGGER t AFTER INSERT ON price BEGIN UPDATE price SET gross = ROUND(new.net * 1.19, 2); END',
    ])("follows another client's %s", async (sql) => {
    const source = await open();
    expect(await numbersOf(source, GROSS)).toEqual([12.5, 12.5]);
    await source.driver.engine.run(sql);
    expect(await numbersOf(source, GROSS)).toEqual([12.49, 12.49]);
  });

  it('does not mistake a list of columns for a corrected call', async () => {
    const source = await open(`${CHECK}, UNIQUE (fee)`);
    await source.manager.update(Price, 1, { fee: () => 'ROUND((net - 10.4) * 5)' });
    expect(await numbersOf(source, 'fee')).toEqual([1, 1]);
  });

  it('agrees with a default, and uses an index', async () => {
    const source = await open(', initial DEFAULT (ROUND(10.5 * 1.19, 2))');
    expect(await numbersOf(source, 'initial = ROUND(10.5 * 1.19, 2)')).toEqual([1, 1]);
    await source.query(`CREATE UNIQUE INDEX by_gross ON price (${GROSS})`);
    await source.query(`INSERT INTO price (net) VALUES (10.5) ON CONFLICT (${GROSS}) DO NOTHING`);
    const plan = await source.query(`EXPLAIN QUERY PLAN SELECT * FROM price WHERE ${GROSS} = 1`);
    expect(plan[0].detail).toContain('by_gross');
  });

  describe.runIf(isDqlite).each(['postgres', 'mysql'])('from %s', (from) => {
    it.each([
      "CONCAT(note, '!')",
      "CONCAT(net, ' EUR')",
      `CONCAT(${GROSS}, '')`,
      'ROUND((net - 10.4) * 5)',
    ])('agrees with the written and the corrected form of %s', async (call) => {
      for (const stored of [call, correctFunctions(call, from)]) {
        const source = await open(`, total AS (${stored})`, from);
        expect(await numbersOf(source, `total IS ${call}`)).toEqual([1, 1]);
      }
    });
  });

  it("prefers a table's form to that of a view", async () => {
    const source = await open();
    await source.query(`CREATE VIEW v AS SELECT ${GROSS} FROM price`);
    await source.query(
      `ALTER TABLE price ADD total CHECK (gross = ${correctFunctions(GROSS, 'postgres')})`,
    );
    await source.manager.update(Price, 1, { gross: () => GROSS });
    expect(await numbersOf(source, GROSS)).toEqual([12.5, 12.5]);
  });

  it("keeps the order of a transaction's statements", async () => {
    const source = await open(CHECK);
    await source.transaction((manager) =>
      Promise.all([
        manager.query(`UPDATE price SET gross = ${GROSS}, note = 'first'`),
        manager.query("UPDATE price SET note = 'second'"),
      ]),
    );
    expect(await valuesOf(source, 'note')).toEqual(['second', 'second']);
  });
});
