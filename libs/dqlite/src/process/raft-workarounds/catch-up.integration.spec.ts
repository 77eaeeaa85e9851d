import { expect, it } from 'vitest';
import { describeLastEntry } from '../../native/last-entry.js';
import { timeLimit } from '../../time-limit.js';
import { startVoters } from './voters.fixture.js';

const TIMEOUT_MS = 60_000;

it.each([0, 100])(
  'waits until a restarted follower has stored %i missed writes',
  async (writes) => {
    const { leader, others, client } = await startVoters(200);
    const [follower] = others;
    follower.process.suspend();
    await expect.poll(() => follower.process.status).toBe('restarting');
    for (let count = 0; count < writes; count++) {
      await client.exec('INSERT INTO t VALUES (randomblob(100000))');
    }
    const last = await describeLastEntry(leader.directory);
    await new Promise<void>((resolve) => {
      follower.process.onStatus((status) => status === 'running' && resolve());
      follower.process.resume();
    });

    await follower.process.waitForCatchUp(timeLimit(TIMEOUT_MS));

    follower.process.suspend();
    expect((await describeLastEntry(follower.directory))?.index).toBeGreaterThanOrEqual(last.index);
  },
);

it('does not wait for entries that no leader sends', async () => {
  const { leader, others } = await startVoters(200);
  const [follower, other] = others;
  await Promise.all([leader.host.stop(), other.host.stop()]);
  await follower.process.restart({}, timeLimit(TIMEOUT_MS));

  await expect(follower.process.waitForCatchUp(timeLimit(TIMEOUT_MS))).resolves.toBeUndefined();
});
