/** The setup of the tests of `optimisticTransaction()`. */
import type { EntityManager, EntitySubscriberInterface } from 'typeorm';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import type { DqliteDataSourceOptions } from '../../src/typeorm/data-source-options.js';
import { optimisticTransactionsOf } from '../../src/typeorm/transactions/optimistic/optimistic-transactions.js';
import { Account, Order } from './batch.fixture.js';
import type { databasesOn, EngineOptions } from './engines.fixture.js';

export interface Bank {
  readonly source: DqliteDataSource;
  /** Another data source on the same database, like that of another member. */
  readonly other: DqliteDataSource;
  readonly database: string;
}

/** Opens a database with the accounts 1 and 2, each with a balance of 10. */
export async function openBank(
  databases: ReturnType<typeof databasesOn>,
  options: Partial<DqliteDataSourceOptions> & EngineOptions = {},
): Promise<Bank> {
  const database = databases.fresh();
  const entities = [Account, Order];
  const source = await databases.open({ entities, database, ...options });
  const other = await databases.open({ entities, database, synchronize: false });
  await source.query('INSERT INTO account (id, balance) VALUES (1, 10), (2, 10)');
  return { source, other, database };
}

export const statsOf = (source: DqliteDataSource) => optimisticTransactionsOf(source).stats;

export const balanceOf = async (manager: EntityManager, id = 1): Promise<number> =>
  (await manager.findOneByOrFail(Account, { id })).balance;

export const setBalance = (balance: number, id = 1) => ({
  sql: 'UPDATE account SET balance = ? WHERE id = ?',
  parameters: [balance, id],
});

export const insertOrder = (manager: EntityManager, values: Partial<Order> | Partial<Order>[]) =>
  manager.createQueryBuilder().insert().into(Order).values(values);

export const codesOf = async (source: DqliteDataSource): Promise<string[]> =>
  (await source.manager.find(Order, { order: { id: 'ASC' } })).map(({ code }) => code);

/** @returns a function that runs `sql` on `source` at its first `count` calls */
export function interference(
  source: DqliteDataSource,
  sql = 'UPDATE account SET balance = balance + 100 WHERE id = 1',
  count = 1,
): () => Promise<void> {
  let calls = 0;
  return async () => {
    if (++calls <= count) await source.query(sql);
  };
}

export function subscribe(source: DqliteDataSource, subscriber: EntitySubscriberInterface): void {
  source.subscribers.push(subscriber);
}
