/** Tests what the leader sends to a node that is behind, and what it reports about that node. */
import { readdirSync } from 'node:fs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { readReplication, storesInTime } from '../../src/client/leader/replication.js';
import { readVote } from '../../src/native/raft-vote.js';
import { dialTcp } from '../../src/transport/dial.js';
import { Relay } from '../faults/relay.fixture.js';
import { addVoter, clientOf, connect, startNode } from './nodes.fixture.js';

const MB = 1_000_000;
/** 4 Mbit/s, and a round trip of 50 ms. */
const SLOW_LINK = { bytesPerSecond: MB / 2, delayMs: 50 };
const OPTIONS = { networkLatencyMs: 200 };
const PATIENT = { timeout: 60_000, interval: 100 };

/** A leader, and a spare that it reaches through a relay. */
async function leaderAndRemote(options = {}) {
  const leader = await startNode({ ...OPTIONS, ...options });
  const remote = await startNode({ ...OPTIONS, id: 3n });
  const relay = await Relay.to(remote.address);
  onTestFinished(() => relay.close());
  const [client, admin] = [clientOf([leader]), await connect(leader)];
  await client.exec('CREATE TABLE t (a)');
  await admin.add(remote.id, relay.address);
  const insert = async (rows, bytes) => {
    for (let i = 0; i < rows; i += 1)
      await client.exec('INSERT INTO t VALUES (randomblob(?))', [bytes]);
  };
  const progress = async ({ address } = leader) =>
    (await readReplication(dialTcp, address, {}))?.find(({ id }) => id === remote.id);
  const untilCaughtUp = (node = leader) =>
    expect.poll(() => progress(node), PATIENT).toMatchObject({ missingBytes: 0, hasStored: true });
  return { leader, remote, relay, admin, insert, progress, untilCaughtUp };
}

/** The same, but the leader has a snapshot of `megabytes` instead of its log. */
async function withSnapshot(megabytes) {
  const nodes = await leaderAndRemote({ snapshot: { threshold: 64, trailing: 64 } });
  await nodes.insert(megabytes, MB);
  await nodes.insert(70, 1);
  await expect.poll(() => readdirSync(nodes.leader.directory).join()).toContain('.meta');
  nodes.relay.link = SLOW_LINK;
  return nodes;
}

describe('a follower on a slow link', () => {
  it.each([
    { from: 'the same leader', transfers: false },
    { from: 'a leader that has never heard from it', transfers: true },
  ])('gets the entries that it has missed once, from $from', async ({ transfers }) => {
    const { leader, remote, relay, admin, insert, progress, untilCaughtUp } =
      await leaderAndRemote();
    const second = await addVoter(leader, { ...OPTIONS, id: 2n });
    await insert(4, MB);
    await admin.assign(remote.id, 'voter');
    relay.refuses = true;
    relay.reset();
    await insert(16, MB / 4);
    if (transfers) await admin.transfer(second.id);
    const current = transfers ? second : leader;
    await expect.poll(async () => (await progress(current)).lagMs, PATIENT).toBeGreaterThan(5_000);

    Object.assign(relay, { link: SLOW_LINK, refuses: false, sentBytes: 0 });
    await untilCaughtUp(current);

    expect(relay.sentBytes).toBeGreaterThan(4 * MB);
    expect(relay.sentBytes).toBeLessThan(1.2 * 4 * MB);
    await expect.poll(async () => storesInTime(await progress(current))).toBe(true);
  });

  it('gets a limited number of entries while it acknowledges none', async () => {
    const { remote, relay, admin, insert, progress, untilCaughtUp } = await leaderAndRemote();
    await admin.assign(remote.id, 'stand-by');
    await untilCaughtUp();

    relay.hold();
    await insert(80, MB / 10);

    expect(relay.sentBytes).toBeLessThan(1.5 * MB);
    expect((await progress()).missingBytes).toBeGreaterThan(8 * MB);
    relay.release();
    await untilCaughtUp();
  });

  it('keeps its leader while an entry takes several election timeouts', async () => {
    const { leader, remote, relay, admin, insert, progress, untilCaughtUp } =
      await leaderAndRemote();
    await admin.assign(remote.id, 'voter');
    await untilCaughtUp();
    const { term } = await readVote(leader.directory);
    // The sudden delay makes a heartbeat overdue, which must not hide how long the entry takes.
    relay.link = { ...SLOW_LINK, delayMs: 1_000 };

    await insert(1, 4 * MB);

    expect(await readVote(leader.directory)).toMatchObject({ term });
    expect((await progress()).missingBytes).toBe(0);
    expect(storesInTime(await progress())).toBe(false);
    await insert(1, 1);
    await expect.poll(async () => storesInTime(await progress())).toBe(true);
  });

  it('is promoted after one snapshot that takes a minute', { timeout: 180_000 }, async () => {
    const { remote, relay, admin, progress } = await withSnapshot(28);

    const promotion = admin.assign(remote.id, 'voter', { deadlineMs: 150_000 });
    await expect
      .poll(() => progress())
      .toMatchObject({ isLoadingSnapshot: true, hasStored: false });
    expect((await progress()).missingBytes).toBeGreaterThan(20 * MB);
    await expect.poll(async () => (await progress()).missingBytes, PATIENT).toBeLessThan(20 * MB);
    expect(await progress()).toMatchObject({ isLoadingSnapshot: true });
    await promotion;

    expect(relay.sentBytes).toBeLessThan(1.1 * 28 * MB);
  });

  it('continues with the log, although the leader has taken further snapshots', async () => {
    const { remote, relay, admin, insert, untilCaughtUp } = await withSnapshot(6);
    await admin.assign(remote.id, 'stand-by');
    await expect.poll(() => relay.sentBytes).toBeGreaterThan(MB / 2);

    await insert(200, 1);
    await untilCaughtUp();

    expect(relay.sentBytes).toBeLessThan(1.3 * 6 * MB);
  });

  it('gets the snapshot again if its connection is lost', async () => {
    const { remote, relay, admin, untilCaughtUp } = await withSnapshot(2);
    await admin.assign(remote.id, 'stand-by');
    await expect.poll(() => relay.sentBytes).toBeGreaterThan(MB / 2);

    relay.reset();
    relay.sentBytes = 0;
    await untilCaughtUp();

    expect(relay.sentBytes).toBeLessThan(1.2 * 2 * MB);
  });

  it('stops receiving the snapshot of a former leader', async () => {
    const { leader, remote, relay, admin, untilCaughtUp } = await withSnapshot(5);
    const second = await addVoter(leader, { ...OPTIONS, id: 2n });
    await admin.assign(remote.id, 'stand-by');
    await expect.poll(() => relay.sentBytes).toBeGreaterThan(MB / 4);

    await admin.transfer(second.id);
    relay.sentBytes = 0;
    await untilCaughtUp(second);

    expect(relay.sentBytes).toBeLessThan(1.3 * 5 * MB);
  });
});

describe('the report of replication', () => {
  it('comes only from the leader, and lists no spare', async () => {
    const { leader } = await leaderAndRemote();
    const second = await addVoter(leader, { ...OPTIONS, id: 2n });

    const report = await readReplication(dialTcp, leader.address, {});

    expect(report.map(({ id }) => id)).toEqual([leader.id, second.id]);
    expect(report.every(storesInTime)).toBe(true);
    expect(await readReplication(dialTcp, second.address, {})).toBeUndefined();
  });

  it('shows a silent node although nothing is written', async () => {
    const { remote, relay, admin, progress, untilCaughtUp } = await leaderAndRemote();
    await admin.assign(remote.id, 'stand-by');
    await untilCaughtUp();

    relay.hold();
    await expect.poll(async () => storesInTime(await progress()), PATIENT).toBe(false);
    relay.release();

    await expect.poll(async () => storesInTime(await progress())).toBe(true);
  });
});
