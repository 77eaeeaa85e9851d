/** The entities around the column under test, which is always named `v`. */
import {
  type DataSource,
  EntitySchema,
  type ObjectLiteral,
  type Repository,
  type SelectQueryBuilder,
} from 'typeorm';
import type { Options } from './columns.fixture.js';

type Rows = Repository<ObjectLiteral>;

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
  });
  if (!isKey) return [item, wrapper, note];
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
  return [item, wrapper, owner, pet];
}

export class Tables {
  constructor(readonly source: DataSource) {}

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

  async clearKeys(): Promise<void> {
    await this.pets.deleteAll();
    await this.owners.deleteAll();
  }

  select(): SelectQueryBuilder<ObjectLiteral> {
    return this.items.createQueryBuilder('i');
  }

  find(v: unknown): Promise<unknown[]> {
    return this.items.find({ where: { v }, order: { id: 'ASC' } });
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
