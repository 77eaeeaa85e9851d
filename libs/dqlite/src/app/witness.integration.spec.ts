/** Tests that a witness gets a vote, and does not remain the leader. */
import { expect, it } from 'vitest';
import { eventually, rolesOf, TestCluster } from './app.fixture.js';

const WITNESS = { witness: true };
const OPTIONS = { networkLatencyMs: 200 };

const transfersOf = ({ events }) => events.filter(({ type }) => type === 'leadership-transferred');

it('gives a vote to a witness that joins three voters', async () => {
  await using cluster = await TestCluster.of(3, OPTIONS);
  const witness = await cluster.join(WITNESS);

  await eventually('the witness replaces a voter', async () => {
    const roles = await rolesOf(cluster, witness.app);
    expect([roles.at(-1), roles.filter((role) => role === 'voter').length]).toEqual(['voter', 3]);
    return true;
  });
});

it('transfers leadership to the other machine, although the witness comes first in the configuration', async () => {
  await using cluster = new TestCluster(OPTIONS);
  const witness = await cluster.join(WITNESS);
  await cluster.join();
  await cluster.join();
  await eventually('the witness transfers leadership', async () => transfersOf(witness).length > 0);

  const first = await cluster.leader();
  await first.app.transfer();
  await eventually('another leader', async () => (await cluster.leader()) !== first);

  expect(await cluster.leader()).not.toBe(witness);
  expect(transfersOf(witness)).toHaveLength(1);
});

it('lets a witness with the newest log win, and transfer leadership once a machine has caught up', async () => {
  await using cluster = await TestCluster.of(2, OPTIONS);
  const [leader, lagging] = cluster.members;
  const witness = await cluster.join(WITNESS);
  await eventually('three voters', async () =>
    (await rolesOf(cluster, leader.app)).every((role) => role === 'voter'),
  );
  await lagging.app.close();
  const writer = leader.app.client('test');
  await writer.exec('CREATE TABLE t (a)');
  for (let row = 0; row < 20; row += 1)
    await writer.exec('INSERT INTO t VALUES (randomblob(100000))');
  await leader.app.close();

  const returned = await cluster.reopen(lagging);

  await eventually('the witness transfers leadership', async () => transfersOf(witness).length > 0);
  expect(transfersOf(witness)).toMatchObject([{ address: returned.address }]);
  expect((await returned.app.client('test').query('SELECT count(*) FROM t')).rows).toEqual([[20]]);
});
