/** Contract: an error that follows a commit says so, and never makes a retry look safe. */
import { EntitySchema, type ObjectLiteral } from 'typeorm';
import { beforeEach, describe, expect, it } from 'vitest';
import { DqliteError } from '../../src/errors/index.js';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './engines.fixture.js';
import { Everything } from './entities.fixture.js';

const unreadable = (): never => {
  throw new Error('unreadable');
};
const id = { type: Number, primary: true } as const;

/** Reading a row fails, and so does completing an entity after a write. */
const Wallet = new EntitySchema<ObjectLiteral>({
  name: 'wallet',
  columns: {
    id,
    balance: { type: Number },
    version: { type: Number, version: true, transformer: { to: (it) => it, from: unreadable } },
    deleted: { type: Date, deleteDate: true },
  },
});
const Note = new EntitySchema<ObjectLiteral>({
  name: 'note',
  columns: { id: { ...id, generated: true }, body: { type: 'json', nullable: true } },
});

const DEBIT = { sql: 'UPDATE wallet SET balance = balance - 1' };
const STATE = 'SELECT * FROM wallet UNION ALL SELECT id, body, 0, 0 FROM note';
const lostLeader = () => Promise.reject(new DqliteError('LEADERSHIP_LOST', { address: 'a:1' }));
const wallets = (db) => db.createQueryBuilder(Wallet, 'w');
const notes = (db) => db.createQueryBuilder(Note, 'n');
const subscribed = (subscriber, work) => (db) => {
  db.subscribers.push(subscriber);
  return work(db);
};

const COMMITTING: [
  subject: string,
  name: string,
  work: (db: DqliteDataSource) => Promise<unknown>,
][] = [
  ['The batch', 'a query in a batch', (db) => db.batch([DEBIT, wallets(db)])],
  [
    'The batch',
    'an insert in a batch',
    (db) => db.batch([wallets(db).insert().values({ id: 2, balance: 1 })]),
  ],
  [
    'The batch',
    'a bigint in a batch',
    (db) => db.batch([DEBIT, db.createQueryBuilder(Everything, 'e')]),
  ],
  [
    'The batch',
    'a subscriber of a batch',
    subscribed({ afterTransactionCommit: unreadable }, (db) => db.batch([DEBIT])),
  ],
  ['The write', 'save()', (db) => db.manager.save(Wallet, { id: 2, balance: 1 })],
  [
    'The write',
    'save() of a frozen entity',
    (db) => db.manager.save(Note, Object.freeze({ body: 1 })),
  ],
  ['The write', 'insert()', (db) => db.manager.insert(Wallet, { id: 2, balance: 1 })],
  ['The write', 'upsert()', (db) => db.manager.upsert(Wallet, { id: 1, balance: 1 }, ['id'])],
  [
    'The write',
    'an update',
    (db) => wallets(db).update().set({ balance: 1 }).whereEntity({ id: 1 }).execute(),
  ],
  ['The write', 'a soft delete', (db) => wallets(db).softDelete().whereEntity({ id: 1 }).execute()],
  [
    'The write',
    "the query of a delete's subscriber",
    subscribed({ afterRemove: lostLeader }, (db) => db.manager.delete(Wallet, 1)),
  ],
  [
    'The write',
    'the query of afterQuery',
    subscribed({ afterQuery: lostLeader }, (db) => db.query(DEBIT.sql)),
  ],
  [
    'The transaction',
    'the query of afterTransactionCommit',
    subscribed({ afterTransactionCommit: lostLeader }, (db) =>
      db.retryableTransaction(() => db.query(DEBIT.sql), { idempotent: true }),
    ),
  ],
];

describe.each(ENGINES)('an error on $name', (engine) => {
  const databases = databasesOn(engine);
  let db: DqliteDataSource;
  let before: unknown;
  const state = () => {
    db.subscribers.length = 0;
    return db.query(STATE);
  };

  beforeEach(async () => {
    db = await databases.open({ entities: [Wallet, Note, Everything] });
    await db.query('INSERT INTO wallet (id, balance, version) VALUES (1, 10, 1)');
    await db.query('INSERT INTO everything (id, millis) VALUES (1, 9007199254740993)');
    before = await state();
  });

  it.each(COMMITTING)('says "%s was committed" after a failure of %s', async (subject, _, work) => {
    await expect(work(db)).rejects.toMatchObject({
      code: 'FAILED_AFTER_COMMIT',
      outcome: 'committed',
      retry: 'none',
      message: expect.stringMatching(
        `^${subject} was committed, but a later step failed \\((?!The \\w+ was)`,
      ),
      cause: expect.any(Error),
    });

    expect(await state()).not.toEqual(before);
    expect(await db.query('SELECT * FROM wallet WHERE id = 1 AND balance = 8')).toEqual([]);
  });

  it.each<[string, () => Promise<unknown>]>([
    ['a batch that only reads', () => db.batch([wallets(db)])],
    ['save() of several entities', () => db.manager.save(Wallet, [{ id: 2, balance: 1 }])],
    [
      'a write in a transaction',
      () => db.transaction(() => db.manager.insert(Wallet, { id: 2, balance: 1 })),
    ],
  ])('is unchanged in %s, which commits nothing', async (_, work) => {
    await expect(work()).rejects.toThrow(/^unreadable$/);

    expect(await state()).toEqual(before);
  });

  it('rolls back a nested batch, although the transaction commits', async () => {
    await db.transaction(async () => {
      await expect(db.batch([DEBIT, wallets(db)])).rejects.toThrow(/^unreadable$/);
    });

    expect(await state()).toEqual(before);
  });

  it.each(['afterInsert', 'afterTransactionCommit'])(
    "is the subscriber's own in %s, as in TypeORM",
    async (event) => {
      db.subscribers.push({ [event]: unreadable });
      const insert = notes(db)
        .insert()
        .values({})
        .useTransaction(event !== 'afterInsert');

      await expect(insert.execute()).rejects.toThrow(/^unreadable$/);
    },
  );
});
