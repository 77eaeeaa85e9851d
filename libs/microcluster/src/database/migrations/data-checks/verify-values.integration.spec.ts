/** The oracle is what the real driver reads from a value that has been copied to a column of another type. */
import { storageFormat } from '@microcluster/dqlite/internal';
import { EntitySchema, type DataSource } from 'typeorm';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { DqliteDataSource } from '@microcluster/dqlite';
import { ENGINES, type OpenDatabase } from '../../engine/engines.fixture.js';
import { quoteAlways } from '../../sql/sql-literals.js';
import { hasSameMeaning, SAMPLE_COLUMNS } from './sample-columns.fixture.js';
import { verifyValues } from './verify-values.js';

const FORMATS = Object.entries(SAMPLE_COLUMNS);
const propertyOf = (format: string) => format.replaceAll(/\W/g, '_');
const entity = new EntitySchema<Record<string, unknown>>({
  name: 'samples',
  columns: {
    id: { type: 'integer', primary: true },
    ...Object.fromEntries(
      FORMATS.map(([format, { column }]) => [propertyOf(format), { ...column, nullable: true }]),
    ),
  },
});

describe.each(ENGINES)('verifyValues() on $name', ({ open }) => {
  let database: OpenDatabase;
  let source: DataSource;

  beforeAll(async () => {
    database = await open();
    source = await new DqliteDataSource({
      engine: database.engine,
      entities: [entity],
      synchronize: true,
    }).initialize();
  });
  afterAll(() => database.close());

  /** The formats that accept the value, each with what the application then reads. */
  function convert(from: string, value: unknown): Promise<Map<string, unknown>> {
    return source.transaction(async (manager) => {
      const column = propertyOf(from);
      await manager.clear(entity);
      await manager.insert(entity, { id: 1, [column]: value });
      const accepting: string[] = [];
      for (const [to] of FORMATS.filter(([format]) => format !== from)) {
        const error = await verifyValues(manager, { table: 'samples', column, from, to }).catch(
          String,
        );
        expect(error ?? 'in the row with id = 1.').toContain('in the row with id = 1.');
        if (error !== undefined) continue;
        accepting.push(to);
        await manager.query(
          `UPDATE samples SET ${quoteAlways(propertyOf(to))} = ${quoteAlways(column)}`,
        );
      }
      const row = await manager.findOneByOrFail(entity, { id: 1 });
      return new Map(accepting.map((to) => [to, row[propertyOf(to)]]));
    });
  }

  it('is given the formats that the columns have', () => {
    expect(source.getMetadata(entity).columns.slice(1).map(storageFormat)).toEqual(
      Object.keys(SAMPLE_COLUMNS),
    );
  });

  it.each(FORMATS)(
    'accepts only values of %s that keep their meaning',
    async (from, { values }) => {
      const altered = [];
      for (const value of values) {
        for (const [to, read] of await convert(from, value)) {
          if (!hasSameMeaning(value, read)) altered.push({ value, to, read });
        }
      }

      expect(altered).toEqual([]);
    },
  );

  it.each([
    ['text', '12', ['integer', 'bigint', 'number', 'decimal(2)', 'json']],
    ['text', '-1.50', ['number', 'decimal(2)']],
    ['text', '9007199254740993', ['bigint']],
    ['text', '0', ['boolean']],
    ['text', '{"a":1}', ['json', 'simple-json']],
    ['text', '[1]', ['integer[]']],
    ['text', '2026-01-31', ['date', 'datetime']],
    ['text', '12:00:00', ['time']],
    ['text', SAMPLE_COLUMNS.uuid.values[0], ['uuid']],
    ['integer', 1, ['text', 'boolean', 'number']],
    ['number', 1, ['integer', 'text']],
    ['boolean', true, ['integer']],
    ['json', ['a'], ['simple-json', 'text[]', 'text']],
  ])('accepts the %s %j as %j', async (from, value, formats) => {
    expect([...(await convert(from, value)).keys()]).toEqual(expect.arrayContaining(formats));
  });

  it('names a row by its whole key or its rowid, and not its value', async () => {
    await source.query(
      'CREATE TABLE "a""b" (x, y, value COLLATE RTRIM, PRIMARY KEY (y, x)) WITHOUT ROWID',
    );
    await source.query(
      `INSERT INTO "a""b" VALUES (1, 'k', '1 '), (2, 'k', 'secret'), (3, 'k', NULL), (4, 'k', '1')`,
    );
    await source.query(`CREATE TABLE keyless AS SELECT * FROM "a""b"`);
    const verify = (table: string, column = 'value', to = 'integer') =>
      verifyValues(source, { table, column, from: 'text', to }).catch(String);

    expect(await verify('a"b')).toContain("in the row with y = 'k', x = 1 and in 1 more.");
    expect(await verify('a"b')).not.toContain('secret');
    expect(await verify('keyless')).toContain('in the row with _rowid_ = 1 and');
    expect(await verify('keyless', 'missing')).toContain('no such column');
    expect(await verify('keyless', 'value', 'inet')).toContain('cannot be verified');
  });
});
