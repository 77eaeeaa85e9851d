/** Contract: a batch that calls subscribers or listeners. */
import { BeforeInsert, Column, Entity, PrimaryColumn, QueryFailedError } from 'typeorm';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { Account, debit, Order, order } from './batch.fixture.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

@Entity()
class Ticket {
  @PrimaryColumn()
  id!: number;

  @Column()
  earlier!: number;

  constructor(private readonly count?: () => Promise<number>) {}

  @BeforeInsert()
  async number(): Promise<void> {
    this.earlier = await this.count();
    this.id = this.earlier + 1;
  }
}

describe.each(ENGINES)('a batch with listeners on $name', (engine) => {
  const databases = databasesOn(engine);
  let source: DqliteDataSource;
  const insert = (target, values: object) =>
    source.createQueryBuilder().insert().into(target).values(values);
  const balance = async () => (await source.query('SELECT balance FROM account'))[0].balance;

  beforeEach(async () => {
    source = await databases.open({ entities: [Account, Order, Ticket] });
    await source.manager.insert(Account, { id: 1, balance: 10 });
  });

  it('has the events of a transaction', async () => {
    const events: string[] = [];
    source.subscribers.push({
      beforeInsert: ({ entity }) => void (entity.code = 'changed'),
      afterInsert: ({ entity }) => void events.push(`${entity.id} ${entity.code}`),
      beforeQuery: ({ query }) => void events.push(query.split(' ')[0]),
      afterTransactionCommit: () => void events.push('committed'),
    });

    await source.batch([debit(1), insert(Order, { code: 'a' })]);

    expect(events).toEqual(['BEGIN', 'UPDATE', 'INSERT', '1 changed', 'COMMIT', 'committed']);
  });

  it("lets an entity's listener see the earlier statements", async () => {
    const tickets = [1, 2].map(() => new Ticket(() => source.manager.count(Ticket)));

    await source.batch(tickets.map((ticket) => insert(Ticket, ticket)));

    expect(tickets).toMatchObject([{ id: 1 }, { id: 2 }]);
  });

  it.each([
    [{ code: 'UNEXPECTED_ROW_COUNT' }, () => debit(11)],
    [
      { code: 'UNEXPECTED_ROW_COUNT' },
      () => ({ query: insert(Order, [{ id: 9, code: 'x' }, { code: 'y' }]), expectAffected: 1 }),
    ],
    [expect.any(QueryFailedError), () => order('a')],
    [{ code: 'STATEMENT_REFUSED' }, () => ({ sql: 'COMMIT' })],
  ])(
    "names the failed statement, and undoes the subscriber's writes (%#)",
    async (expected, statement) => {
      source.subscribers.push({
        beforeInsert: ({ manager }) => manager.decrement(Account, { id: 1 }, 'balance', 1),
      });

      const error = await source
        .batch([insert(Order, { code: 'a' }), statement()])
        .catch((it) => it);

      expect([error, error.statementIndex, await balance()]).toMatchObject([expected, 1, 10]);
    },
  );

  it('is rolled back by an error in afterInsert', async () => {
    const error = new Error('rejected');
    source.subscribers.push({ afterInsert: () => Promise.reject(error) });

    await expect(source.batch([debit(1), insert(Order, { code: 'a' })])).rejects.toBe(error);

    expect(await balance()).toBe(10);
  });

  it("gives subscribers the builder's query runner inside a transaction", async () => {
    source.subscribers.push({ afterInsert: ({ queryRunner }) => void queryRunner.data.inserted++ });

    await source.transaction(async (manager) => {
      manager.queryRunner.data.inserted = 0;
      const bound = () => manager.createQueryBuilder().insert().into(Order).values({ code: 'a' });
      await expect(source.batch([bound(), debit(11)])).rejects.toThrow('rolled back');
      await source.batch([bound()]);
      expect(manager.queryRunner.data.inserted).toBe(2);
    });

    expect(await source.manager.count(Order)).toBe(1);
  });

  it('does not wait for writers if it only reads, and rejects the write of a subscriber', async () => {
    await using writer = source.createQueryRunner();
    await writer.startTransaction();
    const read = () => source.batch([source.createQueryBuilder(Account, 'a')]);

    source.subscribers.push({ afterLoad: (entity) => void (entity.isLoaded = true) });
    expect(await read()).toMatchObject([[{ isLoaded: true }]]);

    source.subscribers.push({
      afterLoad: (_, { manager }) => manager.insert(Order, { code: 'a' }),
    });
    await expect(read()).rejects.toThrow('read-only; use transaction()');
  });

  it('opens no transaction for the listeners of other entities and events, or after callListeners(false)', async () => {
    const listener = vi.fn<() => void>();
    source.subscribers.push(
      { listenTo: () => Ticket, beforeInsert: listener },
      { afterRemove: listener },
    );
    const logged = vi.spyOn(source.logger, 'logQuery');

    await source.batch([
      insert(Order, { code: 'a' }),
      insert(Ticket, { id: 1, earlier: 0 }).callListeners(false),
    ]);

    expect(logged.mock.calls.map(([sql]) => sql.split(' ')[0])).toEqual([
      'INSERT',
      'SELECT',
      'INSERT',
    ]);
    expect(listener).not.toHaveBeenCalled();
  });
});
