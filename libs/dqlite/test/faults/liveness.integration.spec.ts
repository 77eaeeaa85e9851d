/** Fault schedules that can leave a healthy majority without a working leader. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { eventually } from '../../src/native/node.fixture.js';
import {
  clientOf,
  ENDLESS_QUERY,
  insertMegabytes,
  leaderAmong,
  relayedVoters,
} from './relayed-voters.fixture.js';

const NO_DEADLINE = { deadlineMs: Infinity };
const WRITE = 'INSERT INTO t (a) VALUES (1)';

it('accepts writes during an endless statement that began during a large write', async () => {
  const voters = await relayedVoters(100);
  const [leader] = voters;
  const [writer, reader] = [await leader.connect('test'), await leader.connect('test')];
  await writer.exec('BEGIN');
  await writer.exec(insertMegabytes(5));

  writer.exec('COMMIT', [], NO_DEADLINE).catch(() => undefined);
  reader.query(ENDLESS_QUERY, [], NO_DEADLINE).catch(() => undefined);

  const write = clientOf(voters).exec(WRITE, [], { deadlineMs: 45_000, idempotent: true });
  await expect(write).resolves.toMatchObject({ rowsAffected: 1 });
});

it('loses at most one leader to an endless read', async () => {
  const voters = await relayedVoters(100);
  const client = clientOf(voters);

  const read = client.query(ENDLESS_QUERY, [], { deadlineMs: 3_000 });

  await expect(read).rejects.toMatchObject({ code: 'TIMEOUT' });
  await expect(client.exec(WRITE)).resolves.toMatchObject({ rowsAffected: 1 });
});

it('does not crash one leader after another with the same read', async () => {
  const voters = await relayedVoters(100);
  const client = clientOf(voters);
  await client.exec('CREATE TABLE dates (d DATE)');
  await client.exec('INSERT INTO dates VALUES (1.5)');
  let crashes = 0;
  for (const voter of voters) {
    voter.process.onStatus((status) => (crashes += Number(status === 'restarting')));
  }

  await expect(client.query('SELECT d FROM dates')).rejects.toMatchObject({
    code: 'READ_NOT_RETRIED',
  });

  await expect(client.exec(WRITE)).resolves.toMatchObject({ rowsAffected: 1 });
  expect(crashes).toBeLessThanOrEqual(2);
});

it('replaces a leader in a long statement that no follower can reach', async () => {
  const [leader, ...followers] = await relayedVoters(100);
  const reader = await leader.connect('test');
  await reader.exec(WRITE);
  for (const follower of followers) follower.to(leader).hold();

  reader.query(ENDLESS_QUERY, [], NO_DEADLINE).catch(() => undefined);

  expect(followers).toContain(await leaderAmong(followers, 30_000));
});

it('elects a leader between a voter with the newest log and one that has seen a leader fail', async () => {
  const [former, ...others] = await relayedVoters(100);
  const writer = await former.connect('test');
  for (const relay of former.links) relay.hold();
  const write = writer.exec(WRITE).catch(() => undefined);
  const second = await leaderAmong(others);
  const third = second === others[0] ? others[1] : others[0];
  await eventually('a follower', async () => (await third.leader()) === second.address);
  await second.kill();
  await write;
  await eventually('the third voter to campaign', async () => (await third.leader()) === undefined);
  await third.kill();
  third.process.resume();

  for (const relay of [...former.links, ...third.links]) relay.reset();

  await expect(clientOf([former, third]).exec(WRITE)).resolves.toMatchObject({ rowsAffected: 1 });
});

it('elects the voter with the newest log when its term is far behind', async () => {
  const [newest, behind, lost] = await relayedVoters(100);
  await behind.kill();
  await (await newest.connect('test')).exec(WRITE);
  await Promise.all([newest.kill(), lost.kill()]);
  // The state after several elections in which the winner failed before it had sent an entry.
  for (const name of ['metadata1', 'metadata2']) {
    const file = join(behind.member.directory, name);
    const metadata = await readFile(file).catch(() => undefined);
    // Each election also raises the version. A new term without that would be damage.
    metadata?.writeBigUInt64LE(metadata.readBigUInt64LE(8) + 8n, 8);
    metadata?.writeBigUInt64LE(9n, 16);
    if (metadata !== undefined) await writeFile(file, metadata);
  }

  for (const voter of [newest, behind]) voter.process.resume();

  expect(await leaderAmong([newest, behind])).toBe(newest);
});

it('keeps an elected leader through a statement of several timeouts', async () => {
  const [first, ...others] = await relayedVoters(100);
  await first.kill();
  const leader = await leaderAmong(others);
  const [reader, writer] = [await leader.connect('test'), await leader.connect('test')];
  const term = await leader.term();

  const read = reader.query(ENDLESS_QUERY, [], { deadlineMs: 5_000 });
  await writer.exec(WRITE);

  await expect(read).rejects.toMatchObject({ code: 'TIMEOUT' });
  await writer.exec(WRITE);
  expect(await leader.term()).toBe(term);
});
