/** Tests a member's requests to the leader on real nodes. */
import type { Duplex } from 'node:stream';
import { expect, it } from 'vitest';
import { LeaderConnector } from '../client/index.js';
import { timeLimit } from '../time-limit.js';
import { dialTcp } from '../transport/dial.js';
import { TestCluster } from './app.fixture.js';
import { callLeader, type LeaderSession } from './leader-session.js';
import { Prober } from './probe.js';

it('treats a change that was already made as successful, and does not try the next candidate', async () => {
  await using cluster = await TestCluster.of(3, {
    adjustIntervalMs: 3_600_000,
    networkLatencyMs: 200,
  });
  const servers = cluster.members.map(({ address }) => ({ address, role: 'voter' as const }));
  const connector = new LeaderConnector({ dial: dialTcp, servers: () => servers });
  const context = { connector, prober: new Prober(dialTcp) };

  const changeTwice = async (session: LeaderSession): Promise<void> => {
    const { leader, members } = await session.states();
    const candidates = members.filter(({ id }) => id !== leader.id);
    const step = { role: 'spare', candidates, reason: 'it stops' } as const;
    const demoted = await session.take(step);
    expect(await session.take(step)).toBe(demoted);

    await session.remove(demoted.id);
    await session.remove(demoted.id);
    expect((await session.view())?.members.map(({ role }) => role)).toEqual(['voter', 'voter']);

    await expect(session.assign(demoted.id, 'voter')).rejects.toMatchObject({ code: 'MEMBERSHIP' });
  };
  await callLeader(context, timeLimit(60_000), changeTwice, 60_000);
});

it('reads the member list over one connection, which follows the leader and closes with the app', async () => {
  await using cluster = await TestCluster.of(2, {
    adjustIntervalMs: 3_600_000,
    networkLatencyMs: 1_000,
  });
  const [first, second] = cluster.members;
  const dialed: { address: string; stream: Duplex }[] = [];
  const { app } = await cluster.join({
    dial: async (address, signal) => {
      const stream = await dialTcp(address, signal);
      dialed.push({ address, stream });
      return stream;
    },
  });
  const open = () =>
    dialed
      .filter(({ stream }) => !stream.destroyed)
      .map(({ address }) => address)
      .toSorted();
  // The member also keeps one connection to each other voter, to confirm its copy for local reads.
  const connectionsUnder = (...leaders) =>
    [first, second, ...leaders].map(({ address }) => address).toSorted();

  const before = dialed.length;
  for (let reads = 0; reads < 50; reads += 1) expect(await app.members()).toHaveLength(3);
  // A slow response makes the search dial other members too.
  expect(dialed.length - before).toBeLessThan(25);
  await expect.poll(open).toEqual(connectionsUnder(first));

  await first.app.transfer(second.app.id);
  expect(await app.leader()).toMatchObject({ address: second.address });
  // The search keeps its connection to the former leader, which is still a voter.
  await expect.poll(open).toEqual(connectionsUnder(first, second));

  await app.close();
  await expect.poll(open).toEqual([]);
});
