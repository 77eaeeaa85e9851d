import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { EntitySchema } from 'typeorm';
import { describe, expect, it } from 'vitest';
import type { QueryMessage } from '../../src/index.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

const Note = new EntitySchema({
  name: 'note',
  columns: {
    id: { type: 'integer', primary: true },
    views: { type: 'integer' },
    updated: { type: Date, updateDate: true },
  },
});

/** The messages about statements on the table `note`. */
async function published(work: () => Promise<unknown>): Promise<QueryMessage[]> {
  const messages: QueryMessage[] = [];
  const listener = (message) => messages.push(message);
  subscribe('microcluster:query', listener);
  try {
    await work();
  } finally {
    unsubscribe('microcluster:query', listener);
  }
  return messages.filter(({ writtenSql }) => /"note"/.test(writtenSql));
}

describe.each(ENGINES)('the diagnostics channel on $name', (engine) => {
  const databases = databasesOn(engine);

  it('has the SQL of a builder as written and as sent, with its rewrites in order', async () => {
    const { manager } = await databases.open({ entities: [Note] });

    const messages = await published(() => manager.increment(Note, { id: 7 }, 'views', 2));

    expect(messages).toEqual([
      {
        writtenSql: expect.stringMatching(/"views" \+ 2, .* = :orm_param_0$/),
        sentSql: expect.stringMatching(/`views` \+ +\?.*strftime.* = \?$/),
        parameters: expect.arrayContaining([2, 7]),
        rewrites: ['bindIncrement', 'adjustWrite', 'convertValues', 'normalizeSql'],
        isCached: false,
      },
    ]);
  });

  it('tells apart the statements of a batch that send the same SQL', async () => {
    const db = await databases.open({ entities: [Note] });
    const remove = (name) =>
      db
        .createQueryBuilder()
        .delete()
        .from(Note)
        .where(`id = :${name}`, { [name]: 1 });

    const messages = await published(() => db.batch([remove('a'), remove('b')]));

    expect(messages.map(({ writtenSql }) => writtenSql.slice(-2))).toEqual([':a', ':b']);
  });

  it('has the written SQL of a read that an optimistic transaction repeats', async () => {
    const db = await databases.open({ entities: [Note] });

    const messages = await published(() =>
      db.optimisticTransaction(async (manager, writes) => {
        await manager.findBy(Note, { id: 1 });
        writes.add(manager.createQueryBuilder().delete().from(Note).where({ id: 1 }));
      }),
    );

    expect(messages.map(({ writtenSql }) => /:orm_param/.test(writtenSql))).toEqual([
      true,
      true,
      true,
    ]);
  });

  it('tells whether a find has reused its SQL', async () => {
    const { manager } = await databases.open({ entities: [Note] });

    const messages = await published(async () => {
      await manager.findBy(Note, { id: 1 });
      await manager.findBy(Note, { id: 2 });
      await manager.createQueryBuilder(Note, 'note').where({ id: 3 }).getMany();
    });

    expect(messages).toMatchObject([
      { isCached: false, parameters: [1] },
      { isCached: true, parameters: [2] },
      { isCached: false, parameters: [3] },
    ]);
  });

  it('has plain SQL, each statement of a batch, and a stream', async () => {
    const dataSource = await databases.open({ entities: [Note] });
    const insert = 'INSERT INTO "note" (id, views) VALUES ($1, 0);';

    const messages = await published(async () => {
      await dataSource.query(insert, [1]);
      await dataSource.batch([
        { sql: insert, parameters: [2] },
        dataSource.createQueryBuilder().delete().from(Note).where('id = :id', { id: 1 }),
      ]);
      await (await dataSource.createQueryBuilder(Note, 'note').where({ id: 2 }).stream()).toArray();
    });

    expect(messages).toMatchObject([
      { writtenSql: insert, sentSql: expect.stringMatching(/\(\?1, 0\)$/), parameters: [1] },
      { writtenSql: insert, parameters: [2] },
      { writtenSql: 'DELETE FROM "note" WHERE "id" = :id', parameters: [1] },
      { writtenSql: expect.stringMatching(/^SELECT .* = :orm_param_0$/), parameters: [2] },
    ]);
  });

  it('names the correction that portedFrom makes', async () => {
    const dataSource = await databases.open({ entities: [Note], portedFrom: 'mysql' });

    const [message] = await published(() => dataSource.query('SELECT CONCAT(id, 1) FROM "note"'));

    expect(message?.rewrites).toContain('correctQuery');
  });
});
