import { describe, expect, it, onTestFinished } from 'vitest';
import { ENGINES } from '../engine/engines.fixture.js';
import { guardedIfRowsChange, withoutForeignKeys } from './foreign-keys.js';
import { sessionsOf } from './typeorm-session.js';

const PARENTS = 'CREATE TABLE parents (id INTEGER PRIMARY KEY, name TEXT)';

describe.each(ENGINES)('a migration of a database with one orphan, on $name', ({ open }) => {
  async function migrate(...statements) {
    const database = await open();
    onTestFinished(() => database.close());
    return sessionsOf(database.dataSource)((session) =>
      withoutForeignKeys(session, async () => {
        await session.execute(PARENTS);
        await session.execute('CREATE TABLE children (parent INTEGER REFERENCES Parents (id))');
        await session.execute('INSERT INTO parents (id) VALUES (1)');
        await session.execute('INSERT INTO children VALUES (1), (7)');
        let scans = 0;
        const query = (sql) => {
          if (sql === 'PRAGMA foreign_key_check') scans += 1;
          return session.query(sql);
        };
        await session.transaction(() =>
          guardedIfRowsChange({ ...session, query }, async () => {
            for (const statement of statements) await session.execute(statement);
          }),
        );
        return { scans, children: (await session.query('SELECT * FROM children')).length };
      }),
    );
  }

  it('scans no rows to add a column', async () => {
    expect((await migrate('ALTER TABLE children ADD COLUMN due TEXT')).scans).toBe(0);
  });

  it('takes effect once if it writes valid rows', async () => {
    expect((await migrate('INSERT INTO children VALUES (1)')).children).toBe(3);
  });

  it.each([
    [['DELETE FROM parents'], 'children row 1'],
    [['DROP TABLE parents', PARENTS], 'children row 1'],
    [['CREATE TABLE tags (parent TEXT REFERENCES parents (name))'], 'foreign key mismatch'],
  ])('fails with %j', async (statements, reason) => {
    await expect(migrate(...statements)).rejects.toThrow(reason);
  });
});

it.each(ENGINES)('checks once between two migrations, on $name', async ({ open }) => {
  const database = await open();
  onTestFinished(() => database.close());
  let scans = 0;
  const migrated = sessionsOf(database.dataSource)((session) => {
    const query = (sql) => {
      if (sql === 'PRAGMA foreign_key_check') scans += 1;
      return session.query(sql);
    };
    return withoutForeignKeys({ ...session, query }, async ({ guarded }) => {
      for (const statement of [
        PARENTS,
        'CREATE TABLE children (parent INTEGER REFERENCES parents (id))',
        'INSERT INTO children VALUES (7)',
      ]) {
        await guarded(async () => void (await session.execute(statement)));
      }
    });
  });

  await expect(migrated).rejects.toThrow('children row 1');
  expect(scans).toBe(4);
});
