/** Contract: with `portedFrom`, the options of entities and of query builders keep their meaning or are reported. */
import { beforeAll, describe, expect, it } from 'vitest';
import {
  ArrayContains,
  type DataSource,
  EntitySchema,
  type EntitySchemaOptions,
  ILike,
  LessThan,
  Like,
  MoreThan,
  type ObjectLiteral,
  Raw,
  ViewColumn,
  ViewEntity,
} from 'typeorm';
import { DqliteDataSource, type PortedFrom, SqliteEngine } from '../../src/index.js';
import { databasesOn, ENGINES } from './engines.fixture.js';
import { recordWarnings } from './warnings.fixture.js';

type Options = Partial<EntitySchemaOptions<ObjectLiteral>>;

function entity(name: string, { columns, ...options }: Options = {}): EntitySchema<ObjectLiteral> {
  return new EntitySchema<ObjectLiteral>({
    name,
    columns: { id: { type: 'int', primary: true }, ...columns },
    ...options,
  });
}

const Company = entity('company', {
  columns: {
    name: { type: 'text', default: '' },
    plan: { type: 'enum', enum: ['free', 'pro', 'max'], default: 'free' },
    regions: { type: 'text', array: true, default: '{}' },
    slot: { type: 'int', nullable: true, unique: true },
  },
});
const Invoice = entity('invoice', {
  columns: {
    payer: {
      type: String,
      virtualProperty: true,
      query: (alias) => `SELECT name FROM company WHERE id = ${alias}.companyId`,
    },
    shout: {
      type: String,
      virtualProperty: true,
      query: (alias) => `SELECT name || '!' FROM company WHERE id = ${alias}.companyId`,
    },
  },
  relations: { company: { type: 'many-to-one', target: 'company' } },
});

describe.each(ENGINES)('builders of a ported application on $name', (engine) => {
  const databases = databasesOn(engine);
  let shared: Record<PortedFrom, DataSource>;

  async function open(portedFrom?: PortedFrom): Promise<DataSource> {
    const entities = [Company, Invoice];
    const source = await databases.open({ entities, ...(portedFrom && { portedFrom }) });
    await source.manager.insert(Company, [
      { id: 1, name: 'acme', slot: 1, regions: ['eu'] },
      { id: 2, name: 'ACME', slot: 2, plan: 'pro' },
      { id: 3, name: 'Émile', slot: 3, plan: 'max' },
    ]);
    await source.manager.insert(
      Invoice,
      [1, 2, 3].map((id) => ({ id, company: { id } })),
    );
    return source;
  }

  beforeAll(async () => {
    shared = { postgres: await open('postgres'), mysql: await open('mysql') };
  });

  it.each([
    ['postgres', { company: { name: Like('ac%') } }, 1],
    ['postgres', { company: { name: ILike('émi%') } }, 1],
    ['postgres', { company: { plan: MoreThan('free') } }, 2],
    ['postgres', { company: { regions: ArrayContains(['eu']) } }, 1],
    ['mysql', { company: { name: 'émile' } }, 1],
    ['mysql', { payer: 'Acme' }, 2],
    ['mysql', { payer: LessThan('ACMF') }, 2],
    ['mysql', { payer: Raw((it) => `${it} IN ((SELECT name FROM company ORDER BY id DESC))`) }, 3],
    ['mysql', { shout: 'Acme!' }, 2],
  ] as const)('%s: counts the invoices with %j', async (database, where, count) => {
    expect(await shared[database].manager.countBy(Invoice, where)).toBe(count);
  });

  it("applies an array operator to a relation's column without portedFrom", async () => {
    const where = { company: { regions: ArrayContains(['eu']) } };
    expect(await (await open()).manager.countBy(Invoice, where)).toBe(1);
  });

  it('searches all rows of a subquery in two pairs of parentheses, also without portedFrom', async () => {
    const query = (await open()).createQueryBuilder(Company, 'c');
    const ids = query
      .subQuery()
      .select('i.id')
      .from(Invoice, 'i')
      .where('i.id IN (((SELECT 2 UNION SELECT 3)))');
    expect(await query.where(`c.id IN (${ids.getQuery()})`).getCount()).toBe(2);
    expect(await query.where('c.id IN ((SELECT 1), (SELECT 2) + 1)').getCount()).toBe(2);
  });

  it('applies a pattern to a subquery, and to a table without an entity only if that is allowed', async () => {
    const from = (source: string) =>
      shared.postgres.createQueryBuilder().select('c.name').from(source, 'c');
    const where = { name: Like('ac%') };
    expect(await from('(SELECT name FROM company)').where(where).getRawMany()).toHaveLength(1);
    const tables = async (source: DataSource) =>
      source
        .createQueryBuilder()
        .select('name')
        .from('sqlite_master', 't')
        .where({ name: Like('comp%') })
        .getRawMany();
    await expect(tables(shared.postgres)).rejects.toThrow(
      /declare an entity.*'Like\(\) on t.name'/,
    );
    const allowing = await databases.open({
      portedFrom: 'postgres',
      allowDifferences: ['Like() on t.name'],
    });
    await allowing.query('CREATE TABLE company (id)');
    expect(await tables(allowing)).toEqual([{ name: 'company' }]);
  });

  it('reads a view whose result can differ only if that is allowed', async () => {
    const Event = entity('event', { columns: { at: { type: 'timestamp' } } });
    const expression = 'SELECT id, CAST(at AS text) AS label FROM event';
    const View = entity('labels', {
      type: 'view',
      expression,
      columns: { label: { type: 'text' } },
    });
    const options = { entities: [Event, View], portedFrom: 'postgres' as const };
    const { manager } = await databases.open(options);
    expect(await manager.find(Event)).toEqual([]);
    await expect(manager.find(View)).rejects.toThrow(/a view reads.*add 'CAST\(at AS text\)'/);
    const allowing = await databases.open({ ...options, allowDifferences: ['CAST(at AS text)'] });
    expect(await allowing.manager.find(View)).toEqual([]);
  });

  it.each([
    ['postgres', '23502', '23502'],
    ['mysql', 'ER_NO_DEFAULT_FOR_FIELD', 'ER_BAD_NULL_ERROR'],
  ] as const)('%s: does not generate a missing key', async (database, omitted, code) => {
    const source = shared[database];
    const companies = source.getRepository(Company);
    const insert = () => companies.createQueryBuilder().insert();
    await expect(companies.save({ name: 'a' })).rejects.toMatchObject({ code: omitted });
    await expect(companies.upsert([{ id: 8 }, {}], ['id'])).rejects.toMatchObject({
      code: omitted,
    });
    await expect(insert().into(Company, ['name']).values({}).execute()).rejects.toMatchObject({
      code: omitted,
    });
    await expect(companies.insert({ id: null })).rejects.toMatchObject({ code });
    await expect(companies.update(1, { id: () => 'NULL + 1' })).rejects.toMatchObject({ code });
    await expect(source.batch([insert().values({})])).rejects.toMatchObject({
      statementIndex: 0,
      driverError: { dqliteCode: 'CONSTRAINT', message: 'NOT NULL constraint failed: company.id' },
    });
    expect(await companies.count()).toBe(3);
  });

  it.each([{ take: -1 }, { take: 1.5 }, { take: 1, skip: -1 }])('rejects %j', async (page) => {
    const { manager } = shared.postgres;
    await expect(manager.find(Invoice, page)).rejects.toThrow('not negative');
    const relations = { company: true };
    await expect(manager.find(Invoice, { ...page, relations })).rejects.toThrow('not negative');
  });

  it('rejects the order or the limit of an update only if it changes the result', async () => {
    const source = await open('mysql');
    const companies = source.getRepository(Company);
    const update = (values: ObjectLiteral) =>
      companies.createQueryBuilder().update(values).orderBy('slot', 'DESC');
    const shift = { slot: () => 'slot + 1' };
    const fragment = 'orderBy() in an update that computes the unique column slot of company';
    await expect(update(shift).execute()).rejects.toThrow(`add '${fragment}'`);
    Object.assign(source.options, { allowDifferences: [fragment] });
    await expect(update(shift).execute()).rejects.toMatchObject({ code: 'MISUSE' });
    await expect(update({ name: 'a' }).limit(-1).execute()).rejects.toThrow('not negative');
    expect(await update({ slot: () => 'slot - 1' }).execute()).toMatchObject({ affected: 3 });
    expect(await update(shift).limit(1).execute()).toMatchObject({ affected: 1 });
    expect(await update({ name: () => 'upper(name)' }).execute()).toMatchObject({ affected: 3 });
  });

  it('rejects an assignment that would see the new value of a column on MySQL', async () => {
    const values = { name: () => "name || '!'", slot: () => 'length(name)' };
    const companies = (await open('mysql')).getRepository(Company);
    await expect(companies.updateAll(values)).rejects.toThrow("add 'slot = length(name)'");
    const unrelated = { name: () => 'upper(name)', slot: () => 'slot + 10' };
    expect(await companies.updateAll(unrelated)).toMatchObject({ affected: 3 });
    expect(await companies.updateAll({ name: () => 'slot', slot: null })).toMatchObject({
      affected: 3,
    });
  });

  it.each(['READ COMMITTED', 'REPEATABLE READ'] as const)('accepts the level %s', async (level) => {
    expect(await shared.mysql.transaction(level, (it) => it.count(Company))).toBe(3);
  });

  it('says that PostgreSQL might have accepted a duplicate', async () => {
    recordWarnings();
    const Card = entity('card', {
      columns: { position: { type: 'int' } },
      uniques: [{ columns: ['position'], deferrable: 'INITIALLY DEFERRED' }],
    });
    const source = await databases.open({ entities: [Card], portedFrom: 'postgres' });
    const cards = source.getRepository(Card);
    await cards.insert([1, 2].map((id) => ({ id, position: id })));
    const rejection = {
      code: '23505',
      dqliteCode: 'MISUSE',
      message: expect.stringContaining('cannot defer'),
    };
    const move = () => cards.update(1, { position: 2 });
    await expect(source.transaction(move)).rejects.toMatchObject(rejection);
    await expect(cards.updateAll({ position: () => 'position + 1' })).rejects.toMatchObject(
      rejection,
    );
    const batched = cards.createQueryBuilder().update({ position: 2 }).where({ id: 1 });
    await expect(source.batch([batched])).rejects.toMatchObject(rejection);
    await expect(move()).rejects.toMatchObject({ code: '23505', dqliteCode: 'CONSTRAINT' });
  });
});

describe('the entities of a ported application', () => {
  function build(portedFrom: PortedFrom | undefined, ...list: Options[]): Promise<unknown> {
    return new DqliteDataSource({
      engine: () => new SqliteEngine({ file: ':memory:' }),
      entities: list.map((options, at) => entity(`E${at}`, options)),
      ...(portedFrom && { portedFrom }),
    }).buildMetadatasEarly();
  }
  const table = (tableName: string, schema?: string): Options => ({
    tableName,
    ...(schema && { schema }),
  });

  it.each([
    ['postgres', table('member', 'shop'), table('member', 'staff')],
    ['postgres', table('member'), table('member', 'staff')],
    ['mysql', table('member'), table('Member')],
    [undefined, table('member', 'shop'), table('member', 'staff')],
  ] as const)('%s: cannot have the tables %j and %j', async (database, ...list) => {
    await expect(build(database, ...list)).rejects.toThrow(/member of E0 and .*ember of E1/);
  });

  it.each([
    ['postgres', table('member'), table('member', 'public')],
    ['mysql', table('member', 'shop'), table('member', 'staff')],
    [undefined, table('member'), table('Member')],
  ] as const)('%s: can map one table as %j and %j', async (database, ...list) => {
    await expect(build(database, ...list)).resolves.toBeDefined();
  });

  it('cause a warning for a materialized view', async () => {
    const warnings = recordWarnings();
    @ViewEntity({ expression: 'SELECT 1 id', materialized: true })
    class Totals {
      @ViewColumn() id!: number;
    }
    const engine = new SqliteEngine({ file: ':memory:' });
    const source = new DqliteDataSource({ engine, entities: [Totals], portedFrom: 'postgres' });
    await source.buildMetadatasEarly();
    expect(warnings).toEqual([expect.stringContaining("'materialized' of the view Totals")]);
  });

  it('cause a warning for a constraint that is checked earlier than declared', async () => {
    const warnings = recordWarnings();
    await build('postgres', {
      uniques: [{ columns: ['id'], deferrable: 'INITIALLY IMMEDIATE' }],
    });
    expect(warnings).toEqual([
      expect.stringContaining("'deferrable' of the unique constraint E0(id) has no effect"),
    ]);
  });
});
