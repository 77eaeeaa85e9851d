/** Entities with every kind of constraint, which work on PostgreSQL and MySQL too. */
import { type DataSource, EntitySchema, type ObjectLiteral, type Repository } from 'typeorm';

const id = { type: 'int', primary: true, generated: true } as const;
export const LONG_AGO = new Date('2020-01-01T00:00:00Z');

export const WRITE_ENTITIES = [
  new EntitySchema<ObjectLiteral>({
    name: 'Account',
    columns: {
      id,
      userKey: { name: 'user_key', type: 'varchar', length: 10, unique: true },
      nickName: { type: 'varchar', nullable: true },
      hits: { type: 'int', default: 0 },
      updated: { type: Date, updateDate: true },
      deleted: { type: Date, deleteDate: true, nullable: true },
      version: { type: 'int', version: true },
    },
    uniques: [{ name: 'one_nick', columns: ['nickName'] }],
  }),
  new EntitySchema<ObjectLiteral>({
    name: 'Post',
    columns: {
      id,
      accountId: { type: 'int', nullable: true },
      state: { type: 'enum', enum: ['new', 'done'], nullable: true },
      price: { type: 'decimal', precision: 6, scale: 2, nullable: true },
    },
    relations: { account: { type: 'many-to-one', target: 'Account' } },
  }),
  new EntitySchema<ObjectLiteral>({
    name: 'Token',
    columns: {
      id: { type: 'uuid', primary: true, generated: 'uuid' },
      name: { type: 'varchar' },
      uses: { type: 'int', nullable: true },
    },
    indices: [{ columns: ['name'], unique: true }],
  }),
  new EntitySchema<ObjectLiteral>({
    name: 'Stock',
    columns: {
      shop: { type: 'int', primary: true },
      item: { type: 'varchar', primary: true },
      count: { type: 'int', default: 1 },
      price: { type: 'decimal', precision: 6, scale: 2, default: 1.5 },
      doubled: { type: 'int', asExpression: 'shop * 2', generatedType: 'STORED' },
      isOpen: { type: 'boolean', default: true },
      extra: { type: 'json', nullable: true, default: null },
    },
  }),
  new EntitySchema<ObjectLiteral>({
    name: 'Ticket',
    columns: { id: { ...id, type: 'bigint' }, note: { type: 'text', nullable: true } },
  }),
];

export type Tables = { readonly db: DataSource } & Readonly<
  Record<'accounts' | 'posts' | 'tokens' | 'stocks', Repository<ObjectLiteral>>
>;

/** Stores the accounts `a` and `b`, a post of `a`, a token and a stock. */
export async function seedTables(db: DataSource): Promise<Tables> {
  const accounts = db.getRepository('Account');
  const posts = db.getRepository('Post');
  const tokens = db.getRepository('Token');
  const stocks = db.getRepository('Stock');
  await accounts.insert([
    { userKey: 'a', nickName: 'ann', hits: 1, updated: LONG_AGO },
    { userKey: 'b', nickName: 'bob', hits: 2, updated: LONG_AGO },
  ]);
  await posts.insert({ accountId: 1, state: 'new' });
  await tokens.insert({ name: 't' });
  await stocks.insert({ shop: 1, item: 'x' });
  return { db, accounts, posts, tokens, stocks };
}
