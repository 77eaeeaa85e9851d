/** Tests that voters replace a lost leader before Raft's election timeout, which is at least 15 s here. */
import { createServer } from 'node:net';
import { expect, it } from 'vitest';
import { eventually } from '../../native/node.fixture.js';
import { readVote } from '../../native/raft-vote.js';
import { clientOf, freeze, unfreeze, startVoters, type Voter } from './voters.fixture.js';

const LATENCY_MS = 1_000;
/** Raft starts no election by itself before this timeout. */
const ELECTION_TIMEOUT_MS = 15 * LATENCY_MS;
/** With this latency, the election timeout outlasts `eventually`. Raft itself cannot cause an election that a test sees. */
const LONG_LATENCY_MS = 5_000;

it.each([
  ['the database process of the leader', false],
  ['the whole leader', true],
])('elects another leader immediately when %s has exited', async (_what, isWhole) => {
  const { leader, others } = await startVoters(LONG_LATENCY_MS);
  const { term } = await readVote(leader.directory);
  if (isWhole) leader.server.close();
  leader.process.suspend();

  await eventually('another leader', async () => {
    const known = await Promise.all(others.map(async (node) => (await clientOf(node)).leader()));
    return known.every(({ address }) => others.some((node) => node.address === address));
  });

  for (const { directory } of others)
    expect((await readVote(directory)).term).toBeGreaterThan(term);
});

it.each([
  ['exited', ({ process }: Voter) => process.suspend()],
  ['frozen', freeze],
])(
  'elects the voter with the newer log if the first candidate has an older one and the leader has %s',
  async (_what, lose) => {
    const { client, leader, others } = await startVoters(LATENCY_MS);
    const [first, second] = others.toSorted((a, b) => (a.address < b.address ? -1 : 1));
    if (first === undefined || second === undefined) throw new Error('no members');
    // More data than the buffers between the leader and a frozen follower can hold.
    const rows = 12;
    const pid = freeze(first);
    for (let row = 0; row < rows; row += 1) {
      await client.exec('INSERT INTO t VALUES (randomblob(2000000))');
    }
    lose(leader);
    unfreeze(pid);
    const lostAt = performance.now();

    const reader = await clientOf(second);
    await eventually('the second to lead', async () => {
      return (await reader.leader()).address === second.address;
    });
    expect(performance.now() - lostAt).toBeLessThan(ELECTION_TIMEOUT_MS);
    await reader.openWarm('test');
    expect(await reader.integer('SELECT count(*) FROM t')).toBe(BigInt(rows));
  },
);

it('elects the second candidate of five voters if the first has exited with the leader', async () => {
  const { leader, others } = await startVoters(LATENCY_MS, 5);
  const [first, second] = others.toSorted((a, b) => (a.address < b.address ? -1 : 1));
  const { term } = await readVote(second.directory);
  for (const { server, process } of [first, leader]) {
    server.close();
    process.suspend();
  }

  const reader = await clientOf(second);
  await eventually(
    'the second to lead',
    async () => (await reader.leader()).address === second.address,
  );
  expect((await readVote(second.directory)).term).toBe(term + 1n);
});

it('keeps a leader that has only closed its connections', async () => {
  const { client, leader, identities } = await startVoters(LATENCY_MS);
  const vote = await readVote(leader.directory);
  const before = leader.seen.raw;

  // When any peer loses trust, the leader closes all its outbound connections.
  await leader.host.updateTrust(leader.trustOf(identities.slice(0, 3)));
  await eventually('both followers to probe the leader', () => leader.seen.raw >= before + 2);
  await client.exec('INSERT INTO t VALUES (1)');

  expect(await client.integer('SELECT count(*) FROM t')).toBe(1n);
  expect(await readVote(leader.directory)).toEqual(vote);
});

it('keeps a leader that only one voter cannot reach', async () => {
  const { client, leader, others, identities } = await startVoters(300);
  // The first candidate polls immediately. The second waits so long that Raft's timeout can expire first.
  const [isolated, other] = others.toSorted((a, b) => (a.address < b.address ? -1 : 1));
  if (isolated === undefined || other === undefined) throw new Error('no members');
  const silence = createServer().listen(0, '127.0.0.1');
  await eventually('a listener', () => silence.listening);
  const bound = silence.address();
  if (bound === null || typeof bound === 'string') throw new Error('no port');
  const vote = await readVote(other.directory);
  const before = other.seen.raw;

  const trust = isolated.trustOf(identities.filter((it) => it !== leader.identity));
  await isolated.host.updateTrust({
    ...trust,
    routes: { [leader.address]: `127.0.0.1:${bound.port}` },
  });
  await eventually('the isolated voter to poll the other twice', () => {
    return other.seen.raw >= before + 2;
  });
  await client.exec('INSERT INTO t VALUES (1)');

  expect(await readVote(other.directory)).toEqual(vote);
  silence.close();
});
