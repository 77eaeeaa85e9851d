/** An operator changes the number of voters of five members, one restart at a time. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';
import { eventually } from '../support/eventually.js';
import { lostWrites, Writer } from '../support/writer.js';

const TIMEOUT_MS = 300_000;

let cluster: DaemonCluster;

beforeAll(async () => {
  cluster = await DaemonCluster.form(5, { env: { MICROCLUSTER_NETWORK_LATENCY: '200ms' } });
}, TIMEOUT_MS);
afterAll(() => cluster.close());

async function restartWith(voters: number, numbers: readonly number[]) {
  for (const member of numbers.map((number) => cluster.member(number))) {
    await member.stop();
    member.nextEnvironment['MICROCLUSTER_VOTERS'] = String(voters);
    await member.start();
  }
}

/** Waits until the overview has this many voters, and these findings about the layout. */
function untilLayout(voters: number, problems: readonly RegExp[], via = cluster.member(1)) {
  return eventually(`${voters} voters`, TIMEOUT_MS / 4, async () => {
    const { metadata } = await via.request('GET', '/core/1.0/overview');
    expect(metadata.quorum).toMatchObject({ voters, tolerated: (voters - 1) / 2 });
    expect(
      metadata.problems.filter(({ check }) => check === 'layout').map(({ problem }) => problem),
    ).toEqual(problems.map((problem) => expect.stringMatching(problem)));
  });
}

async function logs() {
  return (await Promise.all(cluster.members.map((member) => member.log(Infinity)))).join('\n');
}

it(
  'keeps three voters until the last member has the new setting',
  { timeout: TIMEOUT_MS },
  async () => {
    await restartWith(5, [1]);
    const writer = new Writer(cluster.member(1), 'growing', 20);
    try {
      await restartWith(5, [2, 3, 4]);
      await untilLayout(3, [
        /disagree about the number of voters: 3 on c5; 5 on c1, c2, c3 and c4/,
      ]);
      expect(await logs()).not.toContain('voters-changed');

      await restartWith(5, [5]);
      await untilLayout(5, []);
      await writer.progress(5);
    } finally {
      await writer.stop();
    }
    expect(await lostWrites(cluster.member(5), writer.acknowledged)).toEqual([]);
  },
);

it(
  'accepts writes after the leader and another voter are killed at once',
  { timeout: TIMEOUT_MS },
  async () => {
    const leader = await cluster.leader();
    const [other, survivor] = cluster.members.filter((member) => member !== leader);

    await Promise.all([leader.kill(), other.kill()]);

    const writer = new Writer(survivor, 'degraded', 20);
    await writer.progress(5).finally(() => writer.stop());
    await Promise.all([leader.start(), other.start()]);
    expect(await lostWrites(leader, writer.acknowledged)).toEqual([]);
  },
);

it(
  'keeps five voters under a leader that has lost the setting',
  { timeout: TIMEOUT_MS },
  async () => {
    await restartWith(3, [1]);
    await untilLayout(5, [/3 on c1; 5 on/]);
    await cluster.member(2).control('cluster', 'transfer-leadership', 'c1');

    const heartbeats = new Set();
    await eventually('three rounds of the new leader', TIMEOUT_MS / 4, async () => {
      const { metadata } = await cluster.member(1).request('GET', '/core/1.0/cluster');
      expect(heartbeats.add(metadata[0].last_heartbeat).size).toBeGreaterThan(3);
    });
    await untilLayout(5, [/3 on c1; 5 on/]);
  },
);

it('uses three voters once a removal leaves four members', { timeout: TIMEOUT_MS }, async () => {
  await cluster.member(2).control('cluster', 'remove', 'c1', '--yes');

  await untilLayout(3, [/too few members for 5 voters: its size of 4/], cluster.member(2));
  // One row for each member, and one for the cluster.
  expect(await cluster.member(2).control('sql', 'SELECT count(*) FROM core_layout')).toMatch(
    /\b5\b/,
  );
});
