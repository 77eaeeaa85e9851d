/** `optimisticTransaction()` while the leader is killed. */
import { expect, it } from 'vitest';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { relayedVoters } from './relayed-voters.fixture.js';
import {
  afterCallback,
  dataSourceOn,
  holdReplication,
  insert,
  observed,
  signal,
  values,
} from './shared-commits.fixture.js';

it('sells exactly 100 of 100 items to 48 buyers across a failover', async () => {
  const voters = await relayedVoters(100);
  const [first, second] = [await dataSourceOn(voters), await dataSourceOn(voters)];
  await first.query('CREATE TABLE stock AS SELECT 0 AS id, 50 AS items UNION SELECT 1, 50');
  await first.query('CREATE TABLE buyer (id INTEGER PRIMARY KEY, money)');
  for (let id = 0; id < 48; id++) await first.query('INSERT INTO buyer VALUES (?, 100)', [id]);
  const acknowledged: number[] = [];
  let next = 0;
  const buy = (source: DqliteDataSource, id: number, sale: number): Promise<boolean> =>
    source.optimisticTransaction(async (manager, writes) => {
      const [{ items }] = await manager.query('SELECT items FROM stock WHERE id = ?', [id % 2]);
      const [{ money }] = await manager.query('SELECT money FROM buyer WHERE id = ?', [id]);
      if (items === 0) return false;
      writes.add(
        { sql: 'UPDATE stock SET items = ? WHERE id = ?', parameters: [items - 1, id % 2] },
        { sql: 'UPDATE buyer SET money = ? WHERE id = ?', parameters: [money - 1, id] },
        { sql: 'INSERT INTO t (a) VALUES (?)', parameters: [sale] },
      );
      return true;
    });
  const buyer = async (id: number): Promise<void> => {
    for (;;) {
      const sale = ++next;
      if (sale === 80) await voters[0].kill();
      // The outcome of a run under the lock can be unknown.
      const outcome = await buy(id < 24 ? first : second, id, sale).catch(({ code }) => code);
      expect([true, false, 'OUTCOME_UNKNOWN']).toContain(outcome);
      if (outcome === false) return;
      if (outcome === true) acknowledged.push(sale);
    }
  };
  await Promise.all(Array.from({ length: 48 }, (_, id) => buyer(id)));

  const sales = await values(first);
  expect([sales.length, new Set(sales).size]).toEqual([100, 100]);
  expect(sales).toEqual(expect.arrayContaining(acknowledged));
  expect(await first.query('SELECT sum(money) AS money FROM buyer')).toEqual([{ money: 4700 }]);
});

it('delivers no refusal that depends on a lost write', async () => {
  const voters = await relayedVoters(300);
  const source = await dataSourceOn(voters, { sharedCommit: true });
  await source.optimisticTransaction(() => undefined);
  holdReplication(voters[0]);
  await afterCallback(source, insert(1));
  const refused = signal();
  const call = observed(
    source.optimisticTransaction(async (manager) => {
      await insert(2)(manager);
      if ((await values(manager)).length === 1) return 'committed';
      refused.resolve();
      throw new Error('The table is not empty');
    }),
  );
  await refused.promise;
  await voters[0].kill();

  expect([await call.outcome, await values(source)]).toEqual(['committed', [2]]);
});
