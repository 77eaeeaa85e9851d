/** Tests membership changes during a failure or a change of leader. */
import { describe, expect, it, onTestFinished } from 'vitest';
import type { DqliteConnection } from '../../src/client/index.js';
import { freeAddress } from '../../src/native/node.fixture.js';
import { Relay } from '../faults/relay.fixture.js';
import { addVoter, clientOf, connect, open, startNode } from './nodes.fixture.js';

const OPTIONS = { networkLatencyMs: 100 };

describe('a voter that has missed its promotion', () => {
  it.each([
    { state: 'after a restart', restarts: true },
    { state: 'while it still remembers the lost leader', restarts: false },
  ])('helps to elect a leader $state', async ({ restarts }) => {
    const leader = await startNode(OPTIONS);
    const second = await addVoter(leader, { ...OPTIONS, id: 2n });
    const third = await startNode({ ...OPTIONS, id: 3n });
    const relay = await Relay.to(third.address);
    onTestFinished(() => relay.close());
    const [admin, observer] = [await open(leader), await connect(third)];
    await admin.exec('CREATE TABLE t (a)');
    await admin.add(third.id, relay.address);
    await admin.assign(third.id, 'stand-by');
    await expect
      .poll(async () => (await observer.cluster()).find(({ id }) => id === third.id)?.role)
      .toBe('stand-by');
    // The leader promotes without contacting a member that has acknowledged the whole log. Two more heartbeats leave
    // time for that acknowledgment.
    for (let i = 0; i < 2; i += 1) {
      const { sentBytes } = relay;
      await expect.poll(() => relay.sentBytes).toBeGreaterThan(sentBytes);
    }
    relay.refuses = true;
    relay.reset();
    await admin.assign(third.id, 'voter');

    await leader.host.stop();
    if (restarts) {
      await third.host.stop();
      await third.start();
    }
    relay.refuses = false;

    const write = clientOf([second], { deadlineMs: 30_000 }).exec('INSERT INTO t VALUES (1)');
    await expect(write).resolves.toMatchObject({ rowsAffected: 1 });
  });
});

describe('the promotion of a dead member', () => {
  it('fails after an election timeout, and allows the next membership change', async () => {
    const leader = await startNode(OPTIONS);
    const spare = await startNode({ ...OPTIONS, id: 2n });
    const admin = await connect(leader);
    await admin.add(spare.id, spare.address);
    await spare.host.stop();

    // Upstream's leader gives up only after 50 s.
    const promotion = admin.assign(spare.id, 'voter', { deadlineMs: 20_000 });

    await expect(promotion).rejects.toHaveProperty('serverMessage');
    await admin.remove(spare.id);
    expect(await admin.cluster()).toMatchObject([{ id: leader.id }]);
  });
});

describe('a leader that has not committed an entry of its term', () => {
  /** The new leader's requests to the only other voter take 100 ms, and so does its first commit. */
  async function transferToSlowLeader() {
    const options = { networkLatencyMs: 200 };
    const [first, second] = [await startNode(options), await startNode({ ...options, id: 2n })];
    const third = await startNode({ ...options, id: 3n });
    const relay = await Relay.to(third.address);
    onTestFinished(() => relay.close());
    const [former, admin] = [await connect(first), await connect(second)];
    await former.add(second.id, second.address);
    await former.add(third.id, relay.address);
    await former.assign(second.id, 'voter');
    await former.assign(third.id, 'voter');
    await former.transfer(third.id);
    const leader = await connect(third);
    await leader.assign(first.id, 'stand-by');
    await expect.poll(() => admin.cluster()).toEqual(await leader.cluster());
    relay.link = { bytesPerSecond: Infinity, delayMs: 100 };
    await leader.transfer(second.id);
    return { admin, standBy: first.id };
  }

  it.each<[string, (admin: DqliteConnection, standBy: bigint) => Promise<void>]>([
    ['an addition', async (admin) => admin.add(9n, await freeAddress())],
    ['a new role', (admin, standBy) => admin.assign(standBy, 'spare')],
    ['a removal', (admin, standBy) => admin.remove(standBy)],
  ])('postpones %s instead of rejecting it', async (_, change) => {
    const { admin, standBy } = await transferToSlowLeader();
    const before = await admin.cluster();

    await change(admin, standBy);

    expect(await admin.cluster()).not.toEqual(before);
  });
});
