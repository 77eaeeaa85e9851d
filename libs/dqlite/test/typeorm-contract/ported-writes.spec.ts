/** Writes with `portedFrom`. `test/ported/writes.e2e-spec.ts` compares many more cases with the real databases. */
import { Entity, PrimaryGeneratedColumn } from 'typeorm';
import { describe, expect, it } from 'vitest';
import { isDqliteError } from '../../src/errors/index.js';
import { InvalidValue } from '../../src/typeorm/values/parameters.js';
import type { PortedFrom } from '../../src/typeorm/values/value-type.js';
import { raiseInvalid } from '../../src/typeorm/values/value-errors.js';
import { databasesOn, ENGINES } from './engines.fixture.js';
import { seedTables, type Tables, WRITE_ENTITIES } from './ported-writes.fixture.js';

describe.each(ENGINES)('ported writes on $name', (engine) => {
  const databases = databasesOn(engine);
  const open = async (portedFrom: PortedFrom): Promise<Tables> =>
    seedTables(await databases.open({ entities: WRITE_ENTITIES, portedFrom }));

  it.each([
    ['postgres', { code: '23505', detail: 'Key ("nickName")=(ann) already exists.' }],
    ['mysql', { errno: 1062, sqlMessage: "Duplicate entry 'ann' for key 'account.one_nick'" }],
  ] as const)('reports a duplicate as %s does, and as CONSTRAINT', async (from, fields) => {
    const { accounts } = await open(from);
    const error = await accounts.save({ userKey: 'c', nickName: 'ann' }).catch((thrown) => thrown);
    expect(error).toMatchObject({ ...fields, driverError: { ...fields, sqliteCode: 2067 } });
    expect(isDqliteError(error.driverError, 'CONSTRAINT')).toBe(true);
    expect(error.message).not.toContain('ann');
  });

  it('reports a deferred constraint at the commit, and does not retry it', async () => {
    const db = await databases.open({ portedFrom: 'postgres' });
    await db.query(
      'CREATE TABLE t (id int PRIMARY KEY, up REFERENCES t DEFERRABLE INITIALLY DEFERRED)',
    );
    let attempts = 0;
    const work = db.retryableTransaction(async () => {
      await db.query('INSERT INTO t VALUES (1, 2)');
      attempts += 1;
    });
    await expect(work).rejects.toMatchObject({ query: 'COMMIT', code: '23503' });
    expect(attempts).toBe(1);
  });

  it('undoes only the statement that computes an invalid value', async () => {
    const db = await databases.open({ portedFrom: 'postgres' });
    // Without constraints, only the function call makes SQLite keep a statement journal.
    await db.query('CREATE TABLE t (n)');
    await db.query('CREATE TABLE log (n)');
    await db.query('INSERT INTO t VALUES (0), (1), (2)');
    const reason = `"t"."n" isn't :small, é`;
    const raise = raiseInvalid(new InvalidValue(reason, 'range'));
    const increment = `UPDATE t SET n = CASE WHEN n < 3 THEN n + 1 ELSE ${raise} END`;
    const log = (): Promise<unknown> => db.query('INSERT INTO log VALUES (1)');
    const overflow = (): Promise<void> =>
      expect(db.query(increment)).rejects.toMatchObject({
        code: '22003',
        dqliteCode: 'INVALID_PARAMETER',
        message: expect.stringContaining(reason),
      });
    const together = (): Promise<unknown> => Promise.all([log(), log(), overflow(), log()]);

    await db.query(increment);
    await together();
    await together();
    await Promise.all([db.transaction(together), db.transaction(together)]);

    expect(await db.query('SELECT n FROM t')).toEqual([{ n: 1 }, { n: 2 }, { n: 3 }]);
    expect(await db.query('SELECT n FROM log')).toHaveLength(12);
  });

  it('upserts on any unique key for MySQL', async () => {
    const { accounts } = await open('mysql');
    const rows = [
      { userKey: 'c', nickName: 'bob' },
      { userKey: 'd', nickName: 'dan' },
      { userKey: 'a', nickName: 'amy' },
    ];
    const { identifiers, raw } = await accounts.upsert(rows, ['userKey']);
    expect(await accounts.count()).toBe(3);
    const stored = await Promise.all(
      rows.map(({ userKey }) => accounts.findOneByOrFail({ userKey })),
    );
    expect(identifiers).toEqual(stored.map(({ id }) => ({ id })));
    expect(() => raw.affectedRows).toThrow('raw.affectedRows is unknown');
    expect(() => JSON.stringify(raw)).not.toThrow();
  });

  it('keeps the explicit id of an identity column, unlike that of a serial column', async () => {
    @Entity()
    class Identity {
      @PrimaryGeneratedColumn('identity') id!: number;
    }
    const entities = [Identity, ...WRITE_ENTITIES];
    const { manager } = await databases.open({ entities, portedFrom: 'postgres' });
    expect(await manager.save(Identity, { id: 7 })).toEqual({ id: 7 });
    expect(await manager.save('Post', { id: 7 })).toMatchObject({ id: 1 });
  });

  it('clears a table as TRUNCATE does', async () => {
    const mysql = await open('mysql');
    await expect(mysql.accounts.clear()).rejects.toThrow('the table post references it');
    await mysql.posts.clear();
    expect((await mysql.posts.insert({})).raw).toEqual({ insertId: 1, affectedRows: 1 });
    const runner = mysql.db.createQueryRunner();
    await runner.query('PRAGMA foreign_keys = OFF');
    await runner.manager.clear('Account').finally(() => runner.release());
    expect([await mysql.accounts.count(), await mysql.posts.count()]).toEqual([0, 1]);

    const { accounts, posts } = await open('postgres');
    await accounts.clear({ cascade: true });
    expect(await posts.count()).toBe(0);
    expect((await posts.insert({})).raw).toEqual([{ id: 2 }]);
  });
});
