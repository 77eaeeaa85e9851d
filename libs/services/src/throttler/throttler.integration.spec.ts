import { ClusterBus } from '@microcluster/nest';
import { expect, it } from 'vitest';
import { deferred, startCluster } from '../services.fixture.js';
import { ClusterThrottlerModule, ClusterThrottlerStorage } from './index.js';

it('shares a block without an end', async () => {
  const { members } = await startCluster(
    { imports: [ClusterThrottlerModule.forRoot()] },
    { members: 2 },
  );
  const [first, second] = members.map((member) => member.get(ClusterThrottlerStorage));
  const arrived = deferred();
  members[1].get(ClusterBus).on('services.throttler-hits', () => arrived.resolve());
  await first.increment('key', Infinity, 0, Infinity, 'default');
  await arrived;
  expect(await second.increment('key', 1, 9, 1, 'default')).toMatchObject({
    isBlocked: true,
    timeToBlockExpire: Infinity,
  });
});
