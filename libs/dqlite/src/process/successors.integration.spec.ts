import { expect, it } from 'vitest';
import { eventually, rolesOf, TestCluster } from '../app/app.fixture.js';
import { dialTcp } from '../transport/dial.js';
import { successorsOf } from './successors.js';

it('offers a witness last as the successor of a hung leader', async () => {
  await using cluster = new TestCluster({ networkLatencyMs: 200 });
  const [leader, witness, other] = [
    await cluster.join(),
    await cluster.join({ witness: true }),
    await cluster.join(),
  ];
  await eventually('three voters', async () =>
    (await rolesOf(cluster, leader.app)).every((role) => role === 'voter'),
  );
  const members = cluster.members.map(({ app, address }) => ({
    id: app.id,
    address,
    isVoter: true,
  }));
  const dial = async (address, signal) => ({
    stream: await dialTcp(address, signal),
    fingerprint: undefined,
  });

  const order = [];
  for await (const { address } of successorsOf(leader.address, members, dial)) order.push(address);

  expect(order).toEqual([other.address, witness.address]);
});
