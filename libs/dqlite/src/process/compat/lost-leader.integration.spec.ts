/** Three members whose Raft is so patient that an election after a timeout takes a quarter of a minute and more. */
import { createServer } from 'node:net';
import { expect, it } from 'vitest';
import { eventually } from '../../native/node.fixture.js';
import { readVote } from '../../native/raft-vote.js';
import { clientOf, fallSilent, speak, threeVoters, type Voter } from './voters.fixture.js';

const LATENCY_MS = 1_000;
/** Raft's own election begins no sooner. */
const ELECTION_TIMEOUT_MS = 15 * LATENCY_MS;

it.each([
  ['the database process of the leader', false],
  ['the leader as a whole', true],
])('elects another leader at once when %s has ended', async (_what, isWhole) => {
  const { leader, others } = await threeVoters(LATENCY_MS);
  const killedAt = performance.now();
  if (isWhole) leader.server.close();
  leader.process.suspend();

  await eventually('another leader', async () => {
    const known = await Promise.all(others.map(async (node) => (await clientOf(node)).leader()));
    return known.every(({ address }) => others.some((node) => node.address === address));
  });

  expect(performance.now() - killedAt).toBeLessThan(ELECTION_TIMEOUT_MS);
});

it.each([
  ['ended', ({ process }: Voter) => process.suspend()],
  ['fallen silent', fallSilent],
])(
  'elects the one with the newer log where the first in turn has an older one, and the leader has %s',
  async (_what, lose) => {
    const { client, leader, others } = await threeVoters(LATENCY_MS);
    const [first, second] = others.toSorted((a, b) => (a.address < b.address ? -1 : 1));
    if (first === undefined || second === undefined) throw new Error('no members');
    // More than fits between the leader and one that stands still.
    const rows = 12;
    const pid = fallSilent(first);
    for (let row = 0; row < rows; row += 1) {
      await client.exec('INSERT INTO t VALUES (randomblob(2000000))');
    }
    lose(leader);
    speak(pid);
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

it('leaves a leader alone that has only ended its connections', async () => {
  const { client, leader, identities } = await threeVoters(LATENCY_MS);
  const vote = await readVote(leader.directory);
  const asked = leader.seen.raw;

  // Somebody has lost trust, for which the leader ends all connections that it had opened.
  await leader.host.updateTrust(leader.trustOf(identities.slice(0, 3)));
  await eventually('both others to have asked the leader', () => leader.seen.raw >= asked + 2);
  await client.exec('INSERT INTO t VALUES (1)');

  expect(await client.integer('SELECT count(*) FROM t')).toBe(1n);
  expect(await readVote(leader.directory)).toEqual(vote);
});

it('leaves a leader alone that only one voter cannot reach', async () => {
  const { client, leader, others, identities } = await threeVoters(300);
  // The first in turn polls at once. The second waits so long that Raft's own timeout can come first.
  const [lonely, other] = others.toSorted((a, b) => (a.address < b.address ? -1 : 1));
  if (lonely === undefined || other === undefined) throw new Error('no members');
  const silence = createServer().listen(0, '127.0.0.1');
  await eventually('a listener', () => silence.listening);
  const bound = silence.address();
  if (bound === null || typeof bound === 'string') throw new Error('no port');
  const vote = await readVote(other.directory);
  const asked = other.seen.raw;

  const trust = lonely.trustOf(identities.filter((it) => it !== leader.identity));
  await lonely.host.updateTrust({
    ...trust,
    routes: { [leader.address]: `127.0.0.1:${bound.port}` },
  });
  await eventually('the lonely one to have asked the other twice', () => {
    return other.seen.raw >= asked + 2;
  });
  await client.exec('INSERT INTO t VALUES (1)');

  expect(await readVote(other.directory)).toEqual(vote);
  silence.close();
});
