import { expect, it } from 'vitest';
import { readVote } from '../../native/raft-vote.js';
import { startVoters } from './voters.fixture.js';

it.each([
  [
    'a statement takes',
    `WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 12000000)
     SELECT count(*) FROM n`,
    2n,
  ],
  [
    'a transaction takes to arrive',
    `WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 200)
     SELECT zeroblob(1000000) FROM n`,
    201n,
  ],
])('keeps its leadership while %s longer than an election timeout', async (_what, rows, count) => {
  const { client, leader } = await startVoters(60);
  await client.exec('INSERT INTO t VALUES (0)');
  const { term } = await readVote(leader.directory);

  await client.exec(`INSERT INTO t ${rows}`);

  expect(await client.integer('SELECT count(*) FROM t')).toBe(count);
  expect((await readVote(leader.directory)).term).toBe(term);
});
