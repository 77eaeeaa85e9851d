/** Contract: entities written for PostgreSQL and MySQL work unchanged. */
import { beforeAll, describe, expect, it } from 'vitest';
import {
  Any,
  ArrayContainedBy,
  ArrayContains,
  ArrayOverlap,
  Between,
  type EntityManager,
  Equal,
  type FindOptionsWhere,
  JsonContains,
  LessThan,
  Not,
  PessimisticLockTransactionRequiredError,
  Raw,
} from 'typeorm';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { Account, Article, Level, Login, Role } from './dialect-entities.fixture.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

const PAST = new Date('2001-02-03T04:05:06.789Z');
const UUID = /^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/;

describe.each(ENGINES)('entities for PostgreSQL and MySQL on $name', (engine) => {
  const databases = databasesOn(engine);
  let dataSource: DqliteDataSource;
  let manager: EntityManager;

  beforeAll(async () => {
    dataSource = await databases.open({ entities: [Account, Login, Article], synchronize: false });
    manager = dataSource.manager;
    const { upQueries } = await dataSource.driver.createSchemaBuilder().log();
    await dataSource.transaction(async (migration) => {
      for (const { query, parameters } of upQueries) await migration.query(query, parameters);
    });
  });

  it('finds no difference after the generated migration', async () => {
    expect((await dataSource.driver.createSchemaBuilder().log()).upQueries).toEqual([]);
  });

  it('fills in defaults, and returns them from save()', async () => {
    const saved = await manager.save([new Account(), new Account()]);
    for (const account of saved) {
      expect(account).toMatchObject({
        id: expect.stringMatching(UUID),
        role: Role.Guest,
        level: Level.Low,
        levels: [Level.High],
        tags: [],
        visits: [],
        history: [],
        isActive: false,
        createdAt: expect.any(Date),
      });
      expect(await manager.findOneBy(Account, { id: account.id })).toMatchObject(account);
    }
    expect(await manager.save(Login, { account: { id: saved[0]?.id ?? '' } })).toMatchObject({
      id: 1,
    });
  });

  it('returns the values that were saved', async () => {
    const values = {
      role: Role.Admin,
      level: Level.High,
      levels: [Level.Low, Level.High],
      tags: ['a,b', '"', '{}'],
      value: [1, 2],
      visits: [PAST],
      avatar: Buffer.from([0, 255]),
      isActive: true,
      seenAt: PAST,
    };
    const saved = await manager.save(Account, { ...values });
    expect(saved).toMatchObject(values);
    expect(await manager.findOneBy(Account, { id: saved.id })).toMatchObject(values);
    await manager.softDelete(Account, saved.id);
    const deleted = await manager.findOne(Account, { where: { id: saved.id }, withDeleted: true });
    expect(deleted?.deletedAt).toBeInstanceOf(Date);
  });

  it('rejects values that are not members of the enum', async () => {
    const invalid = { driverError: { code: 'INVALID_PARAMETER' } };
    const builder = manager.createQueryBuilder();
    for (const values of [{ role: 'root' }, { level: 2 }, { levels: [0, 2] }, { tags: 'a' }]) {
      await expect(builder.insert().into('account').values(values).execute()).rejects.toMatchObject(
        invalid,
      );
    }
    await expect(manager.insert(Article, { sections: ['cars'] })).rejects.toMatchObject(invalid);
    await expect(manager.query("INSERT INTO account (role) VALUES ('root')")).rejects.toThrow(
      'CHECK constraint failed',
    );
  });

  it('finds rows by arrays, enums, timestamps and case-insensitive text', async () => {
    const { id } = await manager.save(Account, {
      email: 'Ann@example.com',
      tags: ['a', 'b'],
      levels: [Level.Low],
      seenAt: PAST,
    });
    const time = (text: string): Date => text as unknown as Date;
    const cases: [FindOptionsWhere<Account>, boolean][] = [
      [{ tags: ArrayContains(['a']) }, true],
      [{ tags: ArrayContains(['a', 'c']) }, false],
      [{ tags: Not(ArrayContains(['c'])) }, true],
      [{ tags: ArrayContainedBy(['a', 'b', 'c']) }, true],
      [{ tags: ArrayContainedBy(['a']) }, false],
      [{ tags: ArrayOverlap(['b', 'c']) }, true],
      [{ tags: ArrayOverlap(['c']) }, false],
      [{ tags: Equal(['a', 'b']) }, true],
      [{ value: Not(ArrayContains([1])) }, false],
      [{ levels: ArrayContains([Level.Low]) }, true],
      [{ level: Any([Level.Low]) }, true],
      [{ email: 'ann@EXAMPLE.com' }, true],
      [{ seenAt: PAST }, true],
      [{ seenAt: LessThan(time('2001-02-03T04:00:00Z')) }, false],
      [{ seenAt: Between(time('2001-02-03T05:00:00+01:00'), PAST) }, true],
      [{ seenAt: Raw((column) => `${column} LIKE '2001%'`) }, true],
    ];
    for (const [index, [where, matches]] of cases.entries()) {
      expect(await manager.existsBy(Account, { id, ...where }), `case ${index}`).toBe(matches);
    }
    const updated = await manager.update(
      Account,
      { id, tags: ArrayOverlap(['a']) },
      { value: [7] },
    );
    expect(updated.affected).toBe(1);
    expect((await manager.delete(Account, { value: ArrayContains([7]) })).affected).toBe(1);
    await expect(manager.findBy(Account, { history: JsonContains({ a: 1 }) })).rejects.toThrow(
      'use Raw() with json_extract()',
    );
  });

  it('supports sets and collations', async () => {
    const { id, sections } = await manager.save(Article, {
      title: 'Hello',
      body: 'World',
      sections: ['arts', 'news', 'arts'],
    });
    expect(sections).toEqual(['news', 'arts']);
    expect(await manager.existsBy(Article, { id, title: 'HELLO' })).toBe(true);
    expect(await manager.existsBy(Article, { id, body: 'WORLD' })).toBe(false);
  });

  it('sets a column with onUpdate, unless the update sets it', async () => {
    const article = await manager.save(Article, { title: 'old', changedAt: PAST });
    const changedAt = async (): Promise<Date> =>
      (await manager.findOneByOrFail(Article, { id: article.id })).changedAt;
    await manager.save(Article, Object.assign(article, { title: 'new' }));
    expect(article.changedAt).not.toEqual(PAST);
    expect(await changedAt()).toEqual(article.changedAt);
    await manager.update(Article, article.id, { changedAt: PAST });
    expect(await changedAt()).toEqual(PAST);
    await manager.upsert(Article, { id: article.id, title: 'newer' }, ['id']);
    expect(await changedAt()).not.toEqual(PAST);
  });

  it.each(['pessimistic_read', 'pessimistic_write', 'for_no_key_update', 'for_key_share'] as const)(
    'takes the lock %s only inside a write transaction',
    async (mode) => {
      const find = (from: EntityManager): Promise<unknown> =>
        from.find(Login, {
          relations: { account: true },
          take: 1,
          lock: { mode, tables: ['login'], onLocked: 'skip_locked' },
        });
      expect(await dataSource.transaction(find)).toEqual(expect.any(Array));
      await expect(find(manager)).rejects.toThrow(PessimisticLockTransactionRequiredError);
      await expect(dataSource.readTransaction(find)).rejects.toMatchObject({
        code: 'STATEMENT_REFUSED',
      });
    },
  );

  it('loses no update between transactions that lock a row', async () => {
    const { id } = await manager.save(Article, { title: '' });
    const append = (): Promise<void> =>
      dataSource.transaction(async (locked) => {
        const lock = { mode: 'pessimistic_write' } as const;
        const { title } = await locked.findOneOrFail(Article, { where: { id }, lock });
        await locked.update(Article, id, { title: `${title}x` });
      });
    await Promise.all([append(), append(), append()]);
    expect(await manager.findOneBy(Article, { id })).toMatchObject({ title: 'xxx' });
  });
});
