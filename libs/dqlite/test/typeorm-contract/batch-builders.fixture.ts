/** Generates lists of query builders, which may share their entities. */
import * as fc from 'fast-check';
import {
  type DataSource,
  EntitySchema,
  type EntitySubscriberInterface,
  In,
  type ObjectLiteral,
} from 'typeorm';

const id = { type: 'int', primary: true, generated: true } as const;

const Stamp = new EntitySchema<ObjectLiteral>({
  name: 'stamp',
  columns: { created: { type: Date, createDate: true } },
});

export const ENTITIES = [
  new EntitySchema<ObjectLiteral>({
    name: 'shop',
    orderBy: { id: 'DESC' },
    columns: {
      id,
      code: { type: 'varchar', unique: true },
      city: { type: 'varchar', default: 'Oslo' },
      price: { type: 'decimal', precision: 6, scale: 2, default: 1.5 },
      version: { type: 'int', version: true },
      deleted: { type: Date, deleteDate: true, nullable: true },
    },
    relations: { lines: { type: 'one-to-many', target: 'line', inverseSide: 'shop' } },
  }),
  new EntitySchema<ObjectLiteral>({
    name: 'cart',
    columns: {
      id: { type: 'uuid', primary: true, generated: 'uuid' },
      code: { type: 'varchar', unique: true },
    },
    embeddeds: { stamp: { schema: Stamp } },
  }),
  new EntitySchema<ObjectLiteral>({
    name: 'line',
    columns: { id, note: { type: 'json', nullable: true } },
    relations: {
      shop: { type: 'many-to-one', target: 'shop', inverseSide: 'lines' },
      cart: { type: 'many-to-one', target: 'cart', deferrable: 'INITIALLY DEFERRED' },
    },
  }),
];

const UUID = '00000000-0000-4000-8000-000000000001';

export const RESET = [
  ...['line', 'cart', 'shop', 'sqlite_sequence'].map((table) => `DELETE FROM ${table}`),
  "INSERT INTO shop (id, code, version) VALUES (1, 'a', 1), (2, 'b', 1)",
  `INSERT INTO cart (id, code) VALUES ('${UUID}', 'a')`,
  'INSERT INTO line (id, shopId) VALUES (1, 1)',
];

/** The objects that the builders of one list share. Some have the key or the code of an existing row. */
export const createEntities = () => ({
  shops: [{ code: 'c' }, { code: 'd', city: 'Rome' }, { id: 7, code: 'e' }, { id: 8, code: 'a' }],
  carts: [
    { code: 'b' },
    { code: 'c', stamp: {} },
    { id: UUID.replace(/1$/, '2'), code: 'd' },
    { code: 'a' },
  ],
  loaded: { id: 1, version: 1 },
});

/** The arguments of a statement. `shop` and `cart` are picked from the shared objects. */
interface Context {
  db: DataSource;
  shop: ObjectLiteral;
  cart: ObjectLiteral;
  loaded: ObjectLiteral;
  n: number;
}

const insert = (db: DataSource, table: string, values: object) =>
  db.createQueryBuilder().insert().into(table).values(values);
const update = (db: DataSource, table: string, values: object) =>
  db.createQueryBuilder().update(table).set(values);
const shops = (db: DataSource) => db.createQueryBuilder('shop', 's');
const firstShop = (db: DataSource) => shops(db).setOption('disable-global-order').limit(1);

type Factories = Record<string, (context: Context) => object>;

/** They complete an entity, or read one that another statement may have completed. */
const SHARING: Factories = {
  'insert a shop': ({ db, shop }) => insert(db, 'shop', shop),
  'insert shops': ({ db, shop, n }) => insert(db, 'shop', [shop, { code: `n${n}` }]),
  'insert a shop without completing it': ({ db, shop }) =>
    insert(db, 'shop', shop).updateEntity(false),
  'upsert a shop': ({ db, shop }) => insert(db, 'shop', shop).orUpdate(['city'], ['code']),
  'insert a cart': ({ db, cart }) => insert(db, 'cart', cart),
  'insert carts': ({ db, cart, n }) => insert(db, 'cart', [{ code: `n${n}` }, cart]),
  'insert or ignore a cart': ({ db, cart }) => insert(db, 'cart', cart).orIgnore(),
  'upsert a cart': ({ db, cart }) => insert(db, 'cart', cart).orUpdate(['code'], ['code']),
  'update an entity': ({ db, loaded, n }) => update(db, 'shop', { price: n }).whereEntity(loaded),
  'soft-delete an entity': ({ db, loaded }) => shops(db).softDelete().whereEntity(loaded),
  'refer to a shop': ({ db, shop }) => insert(db, 'line', { shop }),
  'refer to a cart': ({ db, cart }) => insert(db, 'line', [{ cart }, { cart }]),
  'move to a shop': ({ db, shop }) => update(db, 'line', { shop }).where({ id: 1 }),
  'move to a cart': ({ db, cart }) => update(db, 'line', { cart }).where({ id: 1 }),
  'store an entity as JSON': ({ db, shop, cart, loaded, n }) =>
    insert(db, 'line', { note: [shop, cart, loaded][n % 3] }),
  'read an entity in a function': ({ db, loaded }) =>
    update(db, 'shop', { price: () => `${loaded.version}` }).where({ id: 2 }),
};

const WRITES: Factories = {
  'refer to the newest shop': ({ db }) =>
    insert(db, 'line', { shop: { id: () => '(SELECT max(id) FROM shop)' } }),
  'insert nothing': ({ db }) => insert(db, 'line', []),
  'insert from a query, which PostgreSQL follows with RETURNING': ({ db }) =>
    db
      .createQueryBuilder()
      .insert()
      .into('line', ['shop.id'])
      .valuesFromSelect(firstShop(db).select('s.id')),
  'update with RETURNING': ({ db, n }) =>
    update(db, 'shop', { price: () => `price + ${n}` }).returning(['id', 'price']),
  restore: ({ db }) =>
    shops(db)
      .restore()
      .where({ id: In([1, 2]) }),
  'delete a shop': ({ db, n }) => db.createQueryBuilder().delete().from('shop').where({ id: n }),
  'delete the carts': ({ db }) => db.createQueryBuilder().delete().from('cart'),
  'plain SQL': ({ n }) => ({
    sql: 'UPDATE shop SET city = ? WHERE id < ?',
    parameters: ['Bern', n],
  }),
};

/** Their result is that of `getMany()`. */
const ENTITY_READS: Factories = {
  entities: ({ db }) => shops(db).withDeleted(),
  'some columns': ({ db }) => shops(db).select(['s.city', 's.price']),
  'distinct entities': ({ db }) =>
    shops(db).select(['s.id', 's.city']).leftJoin('s.lines', 'l').distinct(),
  joins: ({ db }) =>
    db
      .createQueryBuilder('line', 'l')
      .leftJoinAndSelect('l.shop', 's')
      .leftJoinAndSelect('l.cart', 'c')
      .orderBy('l.id'),
  'an aggregate': ({ db, n }) =>
    shops(db).addSelect('max(s.price)', 'best').where('s.id > :n', { n }),
  'an option': ({ db }) => firstShop(db),
  'an option in a common table': ({ db }) =>
    shops(db)
      .addCommonTableExpression(firstShop(db).select('s.id', 'id'), 'first')
      .where('s.id IN (SELECT id FROM first)'),
  'a page': ({ db, n }) =>
    shops(db)
      .skip(n % 2)
      .take(2),
  'find options': ({ db }) =>
    shops(db).setFindOptions({ where: { city: 'Oslo' }, relations: { lines: true } }),
};

/** Their result is that of `getRawMany()`. */
export const RAW_READS: Factories = {
  'distinct values': ({ db }) => shops(db).select('s.city', 'city').distinct().orderBy('s.city'),
  'aliased columns': ({ db }) =>
    shops(db).select('s.price', 'price').addSelect('l.id', 'line').leftJoin('s.lines', 'l'),
  groups: ({ db }) =>
    shops(db)
      .select('s.city', 'city')
      .addSelect('count(*)', 'count')
      .groupBy('s.city')
      .orderBy('s.city'),
  'a sum': ({ db, n }) => shops(db).select('sum(s.price)', 'sum').where('s.id > :n', { n }),
  'a joined entity': ({ db }) => shops(db).leftJoin('s.lines', 'l').select('l'),
  'a table': ({ db }) =>
    db.createQueryBuilder().select('q.seq').from('sqlite_sequence', 'q').orderBy('q.name'),
};

const FACTORIES = { ...SHARING, ...WRITES, ...ENTITY_READS, ...RAW_READS };

export interface Step {
  kind: string;
  pick: number;
  n: number;
  expectAffected: number | undefined;
}

export const KINDS = Object.keys(FACTORIES);

export function stepsOf(allowed: readonly string[]): fc.Arbitrary<Step[]> {
  const kinds = (factories: Factories, weight: number) => ({
    weight,
    arbitrary: fc.constantFrom(...allowed.filter((kind) => kind in factories)),
  });
  // Most steps of a list pick the same objects, so that they depend on one another.
  const list = (usual: number) =>
    fc.array(
      fc.record({
        kind: fc.oneof(
          kinds(SHARING, 6),
          kinds(WRITES, 1),
          kinds(ENTITY_READS, 1),
          kinds(RAW_READS, 1),
        ),
        pick: fc.constantFrom(usual, usual, usual, (usual + 1) % 4),
        n: fc.nat(3),
        expectAffected: fc.nat(9).map((it) => (it === 9 ? 1 : undefined)),
      }),
      { minLength: 2, maxLength: 6, size: 'max' },
    );
  return fc.nat(3).chain(list);
}

export function statementOf(
  db: DataSource,
  entities: ReturnType<typeof createEntities>,
  { kind, pick, n }: Step,
) {
  const { shops: allShops, carts, loaded } = entities;
  return FACTORIES[kind]({ db, shop: allShops[pick], cart: carts[pick], loaded, n });
}

export const isWrite = ({ kind }: Step): boolean => kind in SHARING || kind in WRITES;

/** Subscribers that read, write and fail between the statements. */
export const SUBSCRIBERS: Record<string, EntitySubscriberInterface[]> = {
  none: [],
  numbering: [
    {
      beforeInsert: ({ entity, manager, metadata }) =>
        manager.transaction(async (inner) => {
          await inner.query('UPDATE shop SET version = version + 1 WHERE id = 2');
          if (metadata.name === 'line')
            entity.note = await inner.query('SELECT count(*) AS lines FROM line');
        }),
    },
  ],
  failing: [
    {
      afterUpdate: async ({ manager }) => {
        if (await manager.existsBy('shop', { price: 2 })) throw new Error('the price is 2');
      },
    },
  ],
  loading: [
    {
      afterLoad: async (entity, event) => {
        entity.lineCount = await event?.manager.count('line');
      },
    },
  ],
};

/** Numbers the UUIDs by their first appearance, and hides the times. */
export function comparable(value: unknown) {
  const uuids: string[] = [];
  const text = JSON.stringify(value)
    .replaceAll(/\d{4}-\d\d-\d\d[ T][\d:.]+Z?/g, 'a time')
    .replaceAll(/[\da-f]{8}-[\da-f-]{27}/g, (uuid) => {
      if (!uuids.includes(uuid)) uuids.push(uuid);
      return `UUID ${uuids.indexOf(uuid)}`;
    });
  return JSON.parse(text);
}
