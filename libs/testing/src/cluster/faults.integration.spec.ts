/** A cluster recovers from partitions, pauses and latency. */
import { ClusterState } from '@microcluster/nest';
import type { DqliteDataSource } from '@microcluster/dqlite';
import { getDataSourceToken, getRepositoryToken } from '@nestjs/typeorm';
import type { Repository } from 'typeorm';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { Item, ItemsAppModule } from '../items.fixture.js';
import { TestCluster, type TestMember } from './index.js';

/** Enough time for an election on a busy machine. */
const TIMEOUT_MS = 60_000;

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.create(ItemsAppModule, { network: true });
});

afterAll(async () => {
  await cluster.close();
});

function itemsOf(member: TestMember): Repository<Item> {
  return member.get<Repository<Item>>(getRepositoryToken(Item));
}

/** Waits for a leader other than `before`. */
async function leaderOtherThan(before: TestMember): Promise<TestMember> {
  let leader = before;
  await cluster.until(async () => {
    leader = await cluster.leader();
    return leader.number !== before.number;
  }, TIMEOUT_MS);
  return leader;
}

/** Writes an item. It retries, because a request to the lost leader fails with an unknown outcome. */
async function write(member: TestMember, name: string): Promise<void> {
  await cluster.until(async () => {
    await itemsOf(member).save({ name });
    return true;
  }, TIMEOUT_MS);
}

describe('a cluster with a simulated network', () => {
  it('finds the leader without waiting for a partitioned member', async () => {
    const leader = await cluster.leader();
    const others = cluster.members.filter((member) => member !== leader);
    cluster.partition([others[0]?.number ?? 0], [leader.number, others[1]?.number ?? 0]);
    // The partitioned member would give up after 20 s. Without that limit, a wait for it never ends.
    using leads = vi.spyOn(others[0], 'leads').mockReturnValue(new Promise(() => undefined));
    expect(await cluster.leader()).toBe(leader);
    expect(leads).toHaveBeenCalledOnce();
    cluster.heal();
  });

  it('fails over from a partitioned leader, which catches up after the partition heals', async () => {
    const partitioned = await cluster.leader();
    const others = cluster.members
      .map(({ number }) => number)
      .filter((n) => n !== partitioned.number);
    cluster.partition([partitioned.number], others);
    const next = await leaderOtherThan(partitioned);
    await write(next, 'pen');

    expect(next.number).not.toBe(partitioned.number);

    cluster.heal();
    await cluster.until(
      async () => (await itemsOf(partitioned).countBy({ name: 'pen' })) >= 1,
      TIMEOUT_MS,
    );
  });

  it('fails over from a paused leader, which catches up after it resumes', async () => {
    const paused = await cluster.leader();
    const reader = cluster.running.find((member) => member !== paused);
    if (reader === undefined) throw new Error('there is no other member');
    await itemsOf(reader).count();
    cluster.pause(paused.number);
    expect(paused.state).toBe('paused');
    expect(cluster.running).not.toContain(paused);
    // This read goes to the paused leader, with a deadline beyond the end of the test.
    const read = reader
      .get<DqliteDataSource>(getDataSourceToken())
      .withOptions({ deadlineMs: 600_000 }, () => itemsOf(reader).count());
    const next = await leaderOtherThan(paused);
    await expect(read).resolves.toEqual(expect.any(Number));
    await write(next, 'ink');

    cluster.resume(paused.number);
    await cluster.until(
      async () => (await itemsOf(paused).countBy({ name: 'ink' })) >= 1,
      TIMEOUT_MS,
    );
  });

  it('takes longer to write when its leader is slow', async () => {
    const leader = await cluster.leader();
    cluster.slow(leader.number, { delayMs: 40 });
    const began = performance.now();
    await itemsOf(leader).save({ name: 'paper' });
    // One delay for the leader's entry, and one for the follower's acknowledgment.
    expect(performance.now() - began).toBeGreaterThan(80);
    cluster.heal();
    expect(await leader.get(ClusterState).isLeader(AbortSignal.timeout(TIMEOUT_MS))).toBe(true);
  });

  it('rejects invalid arguments', () => {
    expect(() => cluster.partition([1, 4])).toThrow('Cannot partition member 4');
    expect(() => cluster.partition([1, 2], [2, 3])).toThrow('only one group of a partition');
    expect(() => cluster.slow(1, { delayMs: -1 })).toThrow('must be at least 0 ms');
  });

  it('can be closed while one member is paused and another is partitioned', () => {
    cluster.pause(1);
    cluster.partition([2], [3]);
    expect(cluster.running).toHaveLength(2);
  });
});

describe('a cluster without a simulated network', () => {
  it('explains how to enable faults', async () => {
    await using plain = await TestCluster.create(ItemsAppModule, { members: 1, form: false });
    expect(() => plain.partition([1])).toThrow('Create the cluster with { network: true }');
    expect(() => plain.pause(1)).toThrow('Create the cluster with { network: true }');
    expect(plain.member(1).state).toBe('running');
  });
});
