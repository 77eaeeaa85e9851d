/** Tests the loop that chooses the leader, on real nodes. */
import { expect, it } from 'vitest';
import { timeLimit } from '../../time-limit.js';
import { dialTcp } from '../../transport/dial.js';
import { rolesOf, TestCluster, type TestMember } from '../app.fixture.js';
import { Prober } from '../probe.js';
import { UNFIT_WEIGHT, WITNESS_WEIGHT } from '../roles/index.js';

const OPTIONS = { networkLatencyMs: 200 };

/** Gives a member a policy that the test controls through the returned object. */
function control({ app }: TestMember, preference?) {
  const state = { isUnfit: false, unfitPeers: [], rounds: 0, failures: [] };
  app.leadership.use({
    isUnfit() {
      state.rounds += 1;
      return state.isUnfit;
    },
    unfitAmong: () => state.unfitPeers,
    onFailure: (error) => state.failures.push(error),
    preference,
  });
  return state;
}

const afterRounds = (state, count: number) =>
  expect.poll(() => state.rounds).toBeGreaterThan(state.rounds + count);

const transfersOf = ({ events }: TestMember) =>
  events.flatMap((event) => (event.type === 'leadership-transferred' ? event.address : []));

async function weightOf({ app: { id }, address }: TestMember): Promise<bigint> {
  const [state] = await new Prober(dialTcp).probe(
    [{ id, address, role: 'voter' }],
    timeLimit(30_000),
  );
  return state.weight;
}

async function addWitness(cluster: TestCluster): Promise<TestMember> {
  const witness = await cluster.join({ witness: true });
  await expect
    .poll(() => rolesOf(cluster, witness.app))
    .toEqual(cluster.members.map(() => 'voter'));
  return witness;
}

it('lets a witness lead while the machines are unfit, even one that does not declare it', async () => {
  await using cluster = await TestCluster.of(2, OPTIONS);
  const [first, second] = cluster.members;
  const witness = await addWitness(cluster);
  const [ofFirst, ofWitness] = [control(first), control(witness)];
  ofFirst.unfitPeers = ofWitness.unfitPeers = [second.address];

  ofFirst.isUnfit = true;
  await expect.poll(() => transfersOf(first)).toEqual([witness.address]);
  await afterRounds(ofWitness, 4);
  expect(transfersOf(witness)).toEqual([]);

  ofFirst.isUnfit = false;
  await expect.poll(() => transfersOf(witness)).toEqual([first.address]);
});

it('hands over to a witness instead of an unfit machine, also after their nodes have restarted', async () => {
  await using cluster = await TestCluster.of(2, { ...OPTIONS, adjustIntervalMs: 600_000 });
  const [first, second] = cluster.members;
  const witness = await addWitness(cluster);
  control(second).isUnfit = true;
  for (const [member, weight] of [
    [second, UNFIT_WEIGHT],
    [witness, WITNESS_WEIGHT],
  ] as const) {
    await expect.poll(() => weightOf(member)).toBe(weight);
    process.kill(member.host.pid, 'SIGKILL');
    await expect.poll(() => weightOf(member)).toBe(weight);
    await member.host.waitForCatchUp(timeLimit(60_000));
  }

  await first.app.handover();

  expect(transfersOf(first)).toEqual([witness.address]);
});

it('keeps a witness as the leader while no machine reaches a quorum', async () => {
  await using cluster = new TestCluster({ ...OPTIONS, voters: 5 });
  let blocked: string[] = [];
  const opened = [];
  const dial = async (address, signal) => {
    if (blocked.includes(address)) throw new Error('The test has cut this link');
    const stream = await dialTcp(address, signal);
    opened.push(stream);
    return stream;
  };
  const machines = [];
  while (machines.length < 4) machines.push(await cluster.join({ dial }));
  const witness = await addWitness(cluster);
  blocked = machines.map(({ address }) => address);
  for (const stream of opened) stream.destroy();
  for (const machine of machines) await expect.poll(() => weightOf(machine)).toBe(UNFIT_WEIGHT);

  await witness.app.transfer(witness.app.id);
  await afterRounds(control(witness), 4);
  expect(transfersOf(witness)).toEqual([]);

  blocked = [];
  await expect.poll(() => transfersOf(witness)).toHaveLength(1);
});

it('postpones the transfer to the preferred voter while another member has the write lock', async () => {
  await using cluster = await TestCluster.of(3, OPTIONS);
  const [leader, writer, preferred] = cluster.members;
  await leader.app.client('test').exec('CREATE TABLE t (n)');
  const state = control(leader, {
    isOwn: () => false,
    find: async () => preferred.address,
    whileOthersPause: (_, transfer) => transfer(),
  });

  await writer.app.client('test').transaction(
    async (tx) => {
      await tx.exec('INSERT INTO t VALUES (1)');
      await expect.poll(() => state.failures).toHaveLength(1);
    },
    { rerun: false },
  );

  await expect.poll(() => transfersOf(leader)).toEqual([preferred.address]);
});
