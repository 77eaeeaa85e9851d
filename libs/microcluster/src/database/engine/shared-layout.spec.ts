import { SqliteEngine } from '@microcluster/dqlite';
import { expect, it, onTestFinished } from 'vitest';
import { executorOn } from '../sql/any-connection.js';
import { LayoutTable } from '../tables/layout-table.js';
import { isWitnessAt, SharedLayout } from './shared-layout.js';

it('knows a witness that has joined since the last round, unless the leader does not respond', async () => {
  const sql = new SqliteEngine({ file: ':memory:' });
  await sql.open();
  onTestFinished(() => sql.close());
  await new LayoutTable(executorOn(sql, {})).write('2', { voters: 3, witness: true });
  const [first, joiner] = [1n, 2n].map((id) => ({ id, address: `10.0.0.${id}:8443` }));
  const read = (members) =>
    new SharedLayout({ args: {}, app: { knownMembers: [first], members }, sql }).read(
      AbortSignal.timeout(10_000),
    );

  expect(isWitnessAt(await read(async () => [first, joiner]), joiner.address)).toBe(true);
  const { nodes } = await read(() => Promise.reject(new Error('no leader')));
  expect(nodes).toMatchObject([{ address: first.address, witness: false }]);
});
