/** Tests that an only voter begins a new term at its start. Its stand-by may have entries that it has lost in a crash. */
import { cp, rm } from 'node:fs/promises';
import { expect, it } from 'vitest';
import { describeLastEntry } from '../index.js';
import { timeLimit } from '../time-limit.js';
import { eventually, TestCluster, type TestMember } from './app.fixture.js';

it('replaces an entry that the stand-by has stored, and the only voter has not', async () => {
  await using cluster = await TestCluster.of(2, { adjustIntervalMs: 60_000 });
  let [voter, standBy] = cluster.members;
  const restartVoter = async (whileStopped: () => Promise<void>) => {
    await voter.app.close();
    await whileStopped();
    voter = await cluster.reopen(voter);
    await voter.app.ready(timeLimit(30_000));
  };
  const before = cluster.directory();
  await voter.app.client('test').exec('CREATE TABLE t (v TEXT)');
  await restartVoter(() => cp(voter.directory, before, { recursive: true }));
  // Keep the voter's term, and lose its last entry, as a power cut of both machines can.
  await voter.app.client('test').exec("INSERT INTO t VALUES ('lost')");
  const lastEntryOf = ({ directory }: TestMember) => describeLastEntry(directory);
  await expect.poll(() => lastEntryOf(standBy)).toEqual(await lastEntryOf(voter));
  await standBy.app.close();
  await restartVoter(async () => {
    for (const file of ['metadata1', 'metadata2'])
      await cp(`${voter.directory}/${file}`, `${before}/${file}`).catch(() => undefined);
    await rm(voter.directory, { recursive: true });
    await cp(before, voter.directory, { recursive: true });
  });
  await voter.app.client('test').exec("INSERT INTO t VALUES ('acknowledged')");
  standBy = await cluster.reopen(standBy);
  await standBy.app.ready(timeLimit(30_000));

  await eventually(
    'the stand-by leads',
    async () => {
      await voter.app.assign(standBy.app.id, 'voter');
      await voter.app.transfer(standBy.app.id);
      return true;
    },
    20_000,
  );

  expect((await standBy.app.client('test').query('SELECT v FROM t')).rows).toEqual([
    ['acknowledged'],
  ]);
});
