/** The entities around the column under test, which is always named `v`. */
import {
  type DataSource,
  EntitySchema,
  type ObjectLiteral,
  type Repository,
  type SelectQueryBuilder,
} from 'typeorm';
import type { Options } from './columns.fixture.js';
import { type PlaceName, PLACES, type Search } from './places.fixture.js';
import { LEVELS, UUID } from './values.fixture.js';

/** The test passes as many operands as the function declares. Their type depends on the column. */
export type Call = (t: Tables, a: never, b: never) => Promise<unknown>;

type Rows = Repository<ObjectLiteral>;

/** The columns of the table `sample`, with the values of its only row. */
export const SAMPLES: Record<string, [Options, unknown]> = {
  price: [{ type: 'decimal', precision: 10, scale: 2 }, '10.50'],
  ratio: [{ type: 'double precision' }, 3],
  flag: [{ type: Boolean }, true],
  label: [{ type: String }, 'HIGH'],
  phrase: [{ type: String }, '2026-03-01 08:00:00'],
  code: [{ type: String }, UUID.toUpperCase()],
  stage: [{ type: 'enum', enum: LEVELS, enumName: 'stage' }, 'high'],
  day: [{ type: 'date' }, '2026-03-01'],
  moment: [{ type: 'timestamp', precision: 3 }, new Date('2026-03-01T02:30:00.700Z')],
  clock: [{ type: 'time', precision: 3 }, '09:30:00.750'],
  document: [{ type: 'json' }, { bb: [1.5, { d: null, c: true }], a: 'é"' }],
};

export function entitiesWith(options: Options, isKey: boolean): EntitySchema[] {
  const id = { type: 'int', primary: true } as const;
  const n = { type: 'int', default: 0 } as const;
  const item = new EntitySchema<ObjectLiteral>({
    name: 'item',
    columns: {
      id,
      v: { nullable: true, ...options },
      n,
      deletedAt: { type: Date, deleteDate: true, select: false, nullable: true },
    },
    relations: {
      parent: { type: 'many-to-one', target: 'item', createForeignKeyConstraints: false },
      children: { type: 'one-to-many', target: 'item', inverseSide: 'parent' },
    },
  });
  const note = new EntitySchema<ObjectLiteral>({
    name: 'note',
    columns: { id: { ...id, generated: true }, n: { ...n, unique: true } },
  });
  // The same table, with the column under another name in an embedded entity.
  const inner = new EntitySchema<ObjectLiteral>({
    name: 'inner',
    columns: { w: { nullable: true, name: 'v', ...options } },
  });
  const wrapper = new EntitySchema<ObjectLiteral>({
    name: 'wrapper',
    tableName: 'item',
    synchronize: false,
    columns: { id },
    embeddeds: { inner: { schema: inner, prefix: false } },
    relations: { parent: { type: 'many-to-one', target: 'wrapper' } },
  });
  const stored = options.name ?? 'v';
  // TypeORM guesses the types of these columns from their properties.
  const listing = new EntitySchema<ObjectLiteral>({
    name: 'listing',
    type: 'view',
    expression: `SELECT id, ${stored} AS v FROM item`,
    columns: { id: { type: Number }, v: { type: String } },
  });
  const query = (alias: string): string =>
    `SELECT x.${stored} FROM item x WHERE x.id = ${alias}.id`;
  const report = new EntitySchema<ObjectLiteral>({
    name: 'report',
    tableName: 'item',
    synchronize: false,
    columns: { id, v: { type: String, name: 'copy', virtualProperty: true, query } },
  });
  const sample = new EntitySchema<ObjectLiteral>({
    name: 'sample',
    columns: {
      id,
      ...Object.fromEntries(Object.entries(SAMPLES).map(([name, [it]]) => [name, it])),
    },
  });
  const common = [item, wrapper, listing, report, sample];
  if (!isKey) return [...common, note];
  const owner = new EntitySchema<ObjectLiteral>({
    name: 'owner',
    columns: { v: { ...options, primary: true }, n },
    relations: { pets: { type: 'one-to-many', target: 'pet', inverseSide: 'owner' } },
  });
  const pet = new EntitySchema<ObjectLiteral>({
    name: 'pet',
    columns: { id: { ...id, generated: true }, v: { ...options, unique: true, nullable: true }, n },
    checks: [{ expression: 'n >= 0' }],
    relations: {
      owner: { type: 'many-to-one', target: 'owner' },
      friends: { type: 'many-to-many', target: 'owner', joinTable: true },
    },
  });
  return [...common, owner, pet];
}

export class Tables {
  /** @param place how `find()` and `search()` reach the column */
  constructor(
    readonly source: DataSource,
    private readonly place: PlaceName = 'column',
  ) {}

  /** The text of a value, if TypeORM serializes it. A parameter of a fragment needs that form. */
  serialize(value: unknown): unknown {
    const { type } = this.items.metadata.findColumnWithPropertyName('v') ?? {};
    if (/json/.test(String(type))) return JSON.stringify(value);
    return type === 'simple-array' || type === 'set' ? String(value) : value;
  }

  /** Whether the real database can find a row by the value that TypeORM has read from it. */
  isComparable(value: unknown): boolean {
    const { type, transformer } = this.items.metadata.findColumnWithPropertyName('v') ?? {};
    // pg does not send an array as JSON.
    if (value === null || (type === 'jsonb' && Array.isArray(value))) return false;
    return (
      transformer === undefined && !/^(?:json|xml|set|simple-(?:json|array))$/.test(String(type))
    );
  }

  get items(): Rows {
    return this.source.getRepository('item');
  }

  get notes(): Rows {
    return this.source.getRepository('note');
  }

  get wrappers(): Rows {
    return this.source.getRepository('wrapper');
  }

  get owners(): Rows {
    return this.source.getRepository('owner');
  }

  get pets(): Rows {
    return this.source.getRepository('pet');
  }

  /** Replaces the items. Their ids count from 1, and each item is the parent of the next two. */
  async load(values: readonly unknown[]): Promise<void> {
    await this.items.deleteAll();
    const rows = values.map((v, at) => ({
      id: at + 1,
      v,
      n: at % 2,
      parent: { id: Math.ceil(at / 2) },
    }));
    await this.items.createQueryBuilder().insert().values(rows).updateEntity(false).execute();
  }

  async addSample(): Promise<void> {
    const values = Object.entries(SAMPLES).map(([name, [, value]]) => [name, value]);
    await this.source.manager.insert('sample', { id: 1, ...Object.fromEntries(values) });
  }

  async clearKeys(): Promise<void> {
    await this.pets.deleteAll();
    await this.owners.deleteAll();
  }

  select(): SelectQueryBuilder<ObjectLiteral> {
    return this.items.createQueryBuilder('i');
  }

  find(v: unknown): Promise<unknown[]> {
    return this.search({ condition: v });
  }

  search(search: Search): Promise<unknown[]> {
    return PLACES[this.place](this.source, search);
  }

  /** @returns the number of affected rows */
  async assign(sql: string, a?: unknown): Promise<unknown> {
    const update = this.items.createQueryBuilder().update({ v: () => sql });
    return (await update.setParameters({ a }).execute()).affected;
  }

  where(fragment: string, parameters?: ObjectLiteral): Promise<unknown[]> {
    return this.select().where(fragment, parameters).orderBy('i.id').getMany();
  }

  raw(expression: string): Promise<unknown[]> {
    return this.select().select(expression, 'x').getRawMany();
  }

  all(): Promise<unknown[]> {
    return this.items.find({ order: { id: 'ASC' } });
  }
}
