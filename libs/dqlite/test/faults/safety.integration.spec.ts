/** Fault schedules that can lose an acknowledged write. */
import { readFile } from 'node:fs/promises';
import { describe, expect, it } from 'vitest';
import { eventually } from '../../src/native/node.fixture.js';
import { readVote } from '../../src/native/raft-vote.js';
import { timeLimit } from '../../src/time-limit.js';
import { preamble } from '../../src/process/raft-workarounds/raft-messages.js';
import {
  clientOf,
  insertMegabytes,
  leaderAmong,
  relayedVoters,
  type RelayedVoter,
} from './relayed-voters.fixture.js';

it('starts no election when only one voter has lost the leader', async () => {
  const [leader, alone, other] = await relayedVoters(1_000);
  const term = await leader.term();
  const polls = alone.to(other).attempts;

  alone.to(leader).refuses = true;
  leader.to(alone).refuses = true;
  leader.to(alone).reset();
  await eventually('three polls, or an election', async () => {
    return alone.to(other).attempts >= polls + 3 || (await alone.term()) > term;
  });

  expect(await Promise.all([leader, alone, other].map((it) => it.term()))).toEqual([
    term,
    term,
    term,
  ]);
});

it('casts only one vote in a term while it transfers leadership', async () => {
  const [leader, rival, transferee] = await relayedVoters(1_000);
  const term = (await leader.term()) + 1n;
  for (const relay of leader.links) relay.hold();
  const admin = await leader.connect();
  admin.transfer(transferee.member.id).catch(() => undefined);
  const writer = await leader.connect('test');
  await expect(writer.exec('INSERT INTO t (a) VALUES (1)')).rejects.toThrow(/leader/);

  await requestVote(leader, rival, term);
  await eventually('the first vote', async () => {
    return (await readVote(leader.member.directory)).candidate === rival.member.id;
  });
  await requestVote(leader, transferee, term);

  expect(await readVote(leader.member.directory)).toEqual({ term, candidate: rival.member.id });
});

/** Sends `voter` the request of a candidate with the newest log, and resolves when the engine has read it. */
async function requestVote(voter: RelayedVoter, { member }: RelayedVoter, term: bigint) {
  const [type, size, lastIndex, disruptsLeader] = [3n, 40n, 1_000n, 1n];
  const words = [type, size, term, member.id, lastIndex, term - 1n, disruptsLeader];
  const stream = await voter.process.dialLocal(timeLimit(60_000));
  const closed = new Promise((resolve) => stream.resume().once('close', resolve));
  stream.end(Buffer.concat([preamble(member), Buffer.from(BigUint64Array.from(words).buffer)]));
  await closed;
}

describe('a former leader with an entry that was never committed', () => {
  /** Isolates the leader with a write, lets another voter take over, and heals the network. */
  async function depose() {
    const [former, ...others] = await relayedVoters(150);
    const writer = await former.connect('test');
    for (const relay of former.links) relay.hold();
    const stale = writer.exec("INSERT INTO t (a) VALUES ('stale')").catch(() => undefined);
    const leader = await leaderAmong(others);
    await stale;
    for (const relay of former.links) relay.reset();
    await eventually('it to follow', async () => (await former.leader()) === leader.address);
    const follower = leader === others[0] ? others[1] : others[0];
    return { former, leader, follower, writer: await leader.connect('test') };
  }

  it('does not acknowledge a write because of a delayed response', async () => {
    const { former, leader, follower, writer } = await depose();
    await writer.query('SELECT count(*) FROM t');
    former.to(leader).hold();
    await eventually('a delayed response', () => former.to(leader).hasHeldBytes);
    for (const voter of [former, follower]) leader.to(voter).hold();

    const write = writer.exec("INSERT INTO t (a) VALUES ('on one disk')");
    await writer.leader({ deadlineMs: 50 }).catch(() => undefined);
    former.to(leader).release();

    await expect(write).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN' });
  });
});

it('keeps a large transaction out of the database until it is committed', async () => {
  const voters = await relayedVoters(200);
  const [leader] = voters;
  const [writer, reader] = [await leader.connect('test'), await leader.connect('test')];
  // After this checkpoint, readers find the table in the database file rather than in the log.
  await writer.exec(insertMegabytes(5));
  await writer.exec('CREATE TABLE other (a)');
  for (const relay of leader.links) relay.hold();

  const write = writer.exec(insertMegabytes(5));
  await expect(write).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN' });
  reader.close();
  await leaderAmong(voters.slice(1));
  for (const relay of leader.links) relay.reset();
  await eventually('the former leader to lead again', async () => {
    const current = await leaderAmong(voters);
    if (current === leader) return true;
    await (await current.connect()).transfer(leader.member.id).catch(() => undefined);
    return false;
  });

  const client = clientOf([leader]);
  expect((await client.query('SELECT count(*) FROM t')).rows).toEqual([[5]]);
  expect((await client.query('PRAGMA integrity_check')).rows).toEqual([['ok']]);
});

it('serves stale reads for no longer than the manual says', async () => {
  const manual = await readFile('docs/explanation/consistency.md', 'utf8');
  const timeouts = Number(/for up to (\d) election timeouts/.exec(manual)?.[1]);
  const latencyMs = 200;
  const [leader] = await relayedVoters(latencyMs);
  const reader = await leader.connect('test');
  for (const relay of leader.links) relay.hold();
  const isolatedAt = performance.now();
  let lastReadSentMs = 0;

  await eventually('the leader to step down', async () => {
    const sentMs = performance.now() - isolatedAt;
    const result = await reader.query('SELECT count(*) FROM t').catch(() => undefined);
    if (result !== undefined) lastReadSentMs = sentMs;
    return result === undefined;
  });

  // Raft checks its quorum on a tick, so each of the two periods can end a heartbeat interval late.
  const boundMs = timeouts * (15 + 1.5) * latencyMs;
  expect(lastReadSentMs).toBeGreaterThan(0);
  expect(lastReadSentMs).toBeLessThan(boundMs * 1.5);
});
