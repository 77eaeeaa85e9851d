/** Tests membership changes that were already made by another client, as the leader's adjustment can do at any time. */
import { expect, it } from 'vitest';
import { LeaderConnector } from '../client/index.js';
import { timeLimit } from '../time-limit.js';
import { dialTcp } from '../transport/index.js';
import { TestCluster } from './app.fixture.js';
import { withLeaderSession } from './leader-session.js';
import { Prober } from './probe.js';

it('treats a change that was already made as successful, and does not try the next candidate', async () => {
  await using cluster = await TestCluster.of(3, {
    adjustIntervalMs: 3_600_000,
    networkLatencyMs: 200,
  });
  const servers = cluster.members.map(({ address }) => ({ address, role: 'voter' as const }));
  const connector = new LeaderConnector({ dial: dialTcp, servers: () => servers });
  const wait = { signal: timeLimit(60_000), searchTimeoutMs: 60_000 };

  await withLeaderSession({ connector, prober: new Prober(dialTcp), ...wait }, async (session) => {
    const { leader, members } = await session.states();
    const candidates = members.filter(({ id }) => id !== leader.id);
    const step = { role: 'spare', candidates, reason: 'it stops' } as const;
    const demoted = await session.take(step);
    expect(await session.take(step)).toBe(demoted);

    await session.remove(demoted.id);
    await session.remove(demoted.id);
    expect((await session.view())?.members.map(({ role }) => role)).toEqual(['voter', 'voter']);

    await expect(session.assign(demoted.id, 'voter')).rejects.toMatchObject({ code: 'MEMBERSHIP' });
  });
});
