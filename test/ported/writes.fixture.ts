/** Writes whose result or error, and whose effect, must be those of the real database. */
import { type InsertQueryBuilder, LessThan, type ObjectLiteral, type Repository } from 'typeorm';
import type { Tables } from '../../libs/dqlite/test/typeorm-contract/ported-writes.fixture.js';

export type WriteCases = Readonly<Record<string, (tables: Tables) => Promise<unknown>>>;

function insert(
  table: Repository<ObjectLiteral>,
  ...rows: ObjectLiteral[]
): InsertQueryBuilder<ObjectLiteral> {
  return table.createQueryBuilder().insert().values(rows);
}

function copyKeys({ accounts, db }: Tables): InsertQueryBuilder<ObjectLiteral> {
  const keys = accounts.createQueryBuilder('a').select('a.id').addSelect('a.userKey').withDeleted();
  return db.createQueryBuilder().insert().into('Stock', ['shop', 'item']).valuesFromSelect(keys);
}

/** Compares more fields of the error than its codes. */
function failure(
  write: Promise<unknown>,
  fields = ['table', 'constraint', 'column', 'detail', 'sqlMessage'],
): Promise<unknown> {
  return write.catch((error) => ['code', 'errno', 'sqlState', ...fields].map((it) => error[it]));
}

/** Compares only the stored rows. */
async function effect(write: Promise<unknown>): Promise<void> {
  await write;
}

const NAMES = ['table', 'constraint', 'column'];

export const COMMON: WriteCases = {
  'a duplicate column': (t) => failure(t.accounts.save({ userKey: 'a' })),
  'a duplicate in an update': (t) => failure(t.accounts.update(2, { nickName: 'ann' })),
  'a duplicate in an index': (t) => failure(t.tokens.insert({ name: 't' })),
  'a duplicate primary key': (t) => failure(t.stocks.insert({ shop: 1, item: 'x' })),
  'a duplicate in plain SQL': (t) =>
    failure(t.db.query("insert into stock (shop, item) values (1, 'x')")),
  'a missing parent': (t) => failure(t.posts.insert({ accountId: -9 }), [...NAMES, 'detail']),
  'a missing parent in an update': (t) => failure(t.posts.update(1, { accountId: 9 }), NAMES),
  'a deleted parent': (t) => failure(t.accounts.delete(1), NAMES),
  'a changed parent': (t) => failure(t.accounts.update(1, { id: 9 }), NAMES),
  'a null': (t) => failure(t.accounts.insert({ userKey: null }), [...NAMES, 'sqlMessage']),
  'a null in an update': (t) => t.accounts.update(1, { userKey: null }),
  'a null in plain SQL': (t) => t.db.query('INSERT INTO stock (shop, item) VALUES (1, NULL)'),
  'an omitted value': (t) => failure(t.accounts.save({ hits: 1 }), [...NAMES, 'sqlMessage']),
  'an omitted value in plain SQL': (t) => t.db.query('INSERT INTO stock (shop) VALUES (1)'),
  'a check': async ({ db }) => {
    await db.query('CREATE TABLE t (n int, CONSTRAINT positive CHECK (n > 0))');
    return failure(db.query('INSERT INTO t VALUES (0)'), [...NAMES, 'sqlMessage']);
  },
  'an unknown enum member in plain SQL': (t) => t.db.query("UPDATE post SET state = 'x'"),
  'an invalid enum member': (t) => t.posts.insert({ state: 'x' }),
  'an invalid integer': (t) => t.accounts.update(1, { hits: 'x' }),
  'an invalid magnitude': (t) => t.accounts.update(1, { hits: 2 ** 31 }),
  'an invalid length': (t) => t.accounts.insert({ userKey: 'x'.repeat(11) }),
  'an invalid sum': (t) => t.accounts.increment({ version: 1 }, 'hits', 2 ** 31 - 2),

  'an insert': (t) => t.accounts.insert({ userKey: 'c' }),
  'an insert of several rows': (t) => t.posts.insert([{}, { state: 'done' }, {}]),
  'inserts of bigint ids': async ({ db }) => [
    (await db.manager.insert('Ticket', {})).raw,
    (await db.manager.insert('Ticket', [{}, {}])).raw,
    await db.manager.save('Ticket', {}),
  ],
  'an insert of JSON': (t) =>
    t.stocks.insert([
      { shop: 2, item: 'x', extra: ['1'] },
      { shop: 3, item: 'x', extra: { a: 1 } },
    ]),
  'an ignoring insert of JSON': (t) =>
    insert(t.stocks, { shop: 2, item: 'x', extra: ['1'] }, { shop: 3, item: 'x', extra: 2 })
      .orIgnore()
      .execute(),
  'an insert of no rows': (t) => t.posts.insert([]),
  'an insert of UUIDs': (t) => t.tokens.insert([{ name: 'u' }, { name: 'v' }]),
  'an insert with a natural key': (t) => t.stocks.insert({ shop: 2, item: 'x' }),
  'an insert without a reload': (t) => insert(t.posts, {}, {}).updateEntity(false).execute(),
  'an insert from a select': (t) => copyKeys(t).execute(),
  'an insert from a select that ignores': (t) => copyKeys(t).orIgnore().execute(),
  'an explicit id': (t) => t.posts.save({ id: 50 }),
  'explicit ids': async (t) => (await t.posts.insert([{ id: 50 }, { id: 40 }])).raw,
  'explicit and generated ids': async (t) => (await t.posts.insert([{ id: 50 }, {}, {}])).raw,
  'an explicit id in a listed column': (t) =>
    insert(t.posts, { id: 50 }).into('Post', ['id']).execute(),
  'the id 0': (t) => t.posts.save({ id: 0 }),
  'an ignored row': async (t) =>
    (await insert(t.accounts, { id: 1, userKey: 'a' }).orIgnore().execute()).raw,
  'a row that is not ignored': (t) => insert(t.accounts, { userKey: 'c' }).orIgnore().execute(),
  'rows that are not ignored': (t) =>
    insert(t.accounts, { userKey: 'c' }, { userKey: 'd' }).orIgnore().execute(),
  'some ignored rows': (t) => insert(t.tokens, { name: 't' }, { name: 'u' }).orIgnore().execute(),

  'an upsert that inserts': async (t) =>
    (await t.accounts.upsert({ userKey: 'c' }, ['userKey'])).generatedMaps,
  'an upsert that updates': async (t) =>
    (await t.accounts.upsert({ userKey: 'b', hits: 5 }, ['userKey'])).generatedMaps,
  'an upsert without a change': (t) =>
    effect(t.accounts.upsert({ id: 1, userKey: 'a' }, ['userKey'])),
  'an upsert of the letter case': (t) =>
    effect(t.accounts.upsert({ userKey: 'a', nickName: 'Ann' }, ['userKey'])),
  'an upsert on another key': (t) =>
    effect(t.accounts.upsert({ userKey: 'c', nickName: 'bob' }, ['userKey'])),
  'an upsert on the id': (t) => effect(t.posts.upsert({ id: 1, state: 'done' }, ['id'])),
  'an upsert on an omitted id': (t) => effect(t.accounts.upsert({ userKey: 'b', hits: 7 }, ['id'])),
  'an upsert of one key twice': (t) =>
    effect(
      t.tokens.upsert(
        [
          { name: 'u', uses: 1 },
          { name: 'u', uses: 2 },
        ],
        ['name'],
      ),
    ),
  'an upsert of NULL twice': (t) =>
    effect(t.accounts.upsert([{ userKey: 'c' }, { userKey: 'd' }], ['nickName'])),
  'an upsert of no columns': (t) =>
    insert(t.tokens, { name: 't', uses: 1 }).orUpdate([], ['name']).execute(),
  'an upsert on a constraint': (t) =>
    effect(
      insert(t.accounts, { userKey: 'c', nickName: 'bob' })
        .orUpdate(['hits'], 'one_nick')
        .execute(),
    ),
  'an upsert with a condition': (t) =>
    effect(
      insert(t.accounts, { userKey: 'a', hits: 9 }, { userKey: 'b', hits: 9 })
        .orUpdate(['hits'], ['user_key'], { overwriteCondition: { where: { hits: LessThan(2) } } })
        .updateEntity(false)
        .execute(),
    ),

  'an update': (t) => t.accounts.update(1, { hits: 5 }),
  'an update without a change': (t) => t.posts.update(1, { state: 'new' }),
  'an update with a limit': (t) =>
    t.accounts
      .createQueryBuilder()
      .update({ hits: 9 })
      .where('hits > 0')
      .orderBy('userKey', 'DESC')
      .limit(1)
      .execute(),
  'a soft delete with a limit': (t) =>
    t.accounts.createQueryBuilder().softDelete().orderBy('hits', 'DESC').limit(1).execute(),
  'a soft delete and a restore': async (t) => [
    await t.accounts.softDelete([1, 2]),
    await t.accounts.restore(1),
  ],
  'a save that updates': (t) => t.accounts.save({ id: 1, hits: 3 }),
  'a delete': (t) => t.accounts.delete([2, 3]),
  'a clear': (t) => t.posts.clear().then(() => t.posts.save({})),
  'a clear of a parent': (t) => t.accounts.clear(),
  'a clear with a cascade': (t) => t.accounts.clear({ cascade: true }),
};

export const POSTGRES: WriteCases = {
  'a deferred constraint': async ({ db }) => {
    await db.query('CREATE TABLE t (n int REFERENCES post DEFERRABLE INITIALLY DEFERRED)');
    return db.transaction((manager) => manager.query('INSERT INTO t VALUES (9)'));
  },
  'an invalid time': (t) => t.accounts.update(1, { updated: 'x' }),
  'an upsert of several rows': (t) =>
    t.accounts.upsert([{ userKey: 'c' }, { userKey: 'a' }], ['userKey']),
  'an upsert that skips': (t) =>
    t.accounts.upsert(
      [
        { userKey: 'a', hits: 1 },
        { userKey: 'b', hits: 1 },
      ],
      { conflictPaths: ['userKey'], skipUpdateIfNoValuesChanged: true },
    ),
  'an upsert with a fragment': (t) =>
    insert(t.accounts, { userKey: 'a', hits: 2 }, { userKey: 'b', hits: 1 })
      .orUpdate(['hits'], ['user_key'], {
        overwriteCondition: { where: 'Account.hits < EXCLUDED.hits' },
      })
      .execute(),
  'an upsert with a condition on a time': (t) =>
    insert(t.accounts, { userKey: 'a', hits: 2 })
      .orUpdate(['hits'], ['user_key'], {
        overwriteCondition: {
          where: 'Account.updated >= :at',
          parameters: { at: '2020-01-01T00:00:00Z' },
        },
      })
      .execute(),
  'an upsert on a partial index': async ({ db, posts }) => {
    await db.query('CREATE UNIQUE INDEX one_draft ON post ("accountId") WHERE state = \'new\'');
    const rows = ['done', 'new'].map((state) => ({ accountId: 1, state }));
    return posts.upsert(rows, { conflictPaths: ['accountId'], indexPredicate: "state = 'new'" });
  },
  'returning from an insert': (t) => insert(t.posts, { price: 1.5 }).returning('*').execute(),
  'returning from an upsert': (t) =>
    t.accounts.upsert({ userKey: 'a' }, { conflictPaths: ['userKey'], returning: ['nickName'] }),
  'returning from an update': (t) => t.posts.update(1, { price: 2 }, { returning: ['price'] }),
  'returning with aliases': (t) =>
    t.posts.update(1, { price: 2 }, { returning: 'price AS "cost", id + 1 AS price' }),
  'returning from a soft delete': (t) =>
    t.accounts.createQueryBuilder().softDelete().returning('*').execute(),
  'returning from a delete': (t) =>
    t.accounts.createQueryBuilder().delete().where({ id: 2 }).returning('*').execute(),
};

export const MYSQL: WriteCases = {
  'an upsert without a target': async (t) =>
    (await insert(t.accounts, { userKey: 'b' }).orUpdate(['hits']).execute()).raw.insertId,
  'an upsert with a property as its target': (t) =>
    effect(insert(t.accounts, { userKey: 'b' }).orUpdate(['hits'], ['userKey']).execute()),
  'an upsert that conflicts with two rows': (t) =>
    effect(insert(t.accounts, { id: 1, userKey: 'b' }).orUpdate(['hits']).execute()),
  'an update in the order of an enum': async ({ posts }) => {
    await posts.insert({ state: 'done' });
    return posts.createQueryBuilder().update({ accountId: 2 }).orderBy('state').limit(1).execute();
  },
};
