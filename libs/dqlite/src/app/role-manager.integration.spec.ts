/** Tests the leader's role adjustment in a cluster whose spares it probes in turns. */
import { expect, it } from 'vitest';
import { dialTcp } from '../transport/dial.js';
import { eventually, rolesOf, TestCluster } from './app.fixture.js';

const OPTIONS = { standBys: 1, networkLatencyMs: 1_000, adjustIntervalMs: 300 };

it('probes only some spares in a round, and still promotes any spare that is needed', async () => {
  await using cluster = new TestCluster(OPTIONS);
  const rounds = [new Set<string>()];
  const { app } = await cluster.join({
    dial: (address, signal) => (rounds.at(-1).add(address), dialTcp(address, signal)),
    onRound: () => void rounds.push(new Set()),
  });
  while (cluster.members.length < 11) await cluster.join();
  const holdersOf = async (role) => {
    const roles = await rolesOf(cluster, app);
    return cluster.members.filter((_, at) => roles[at] === role);
  };

  const spares = await holdersOf('spare');
  const first = rounds.length + 2;
  await eventually('four rounds have passed', async () => rounds.length > first + 4);
  const probed = rounds
    .slice(first, first + 4)
    .map((dialed) => spares.filter(({ address }) => dialed.has(address)));
  expect(probed.map(({ length }) => length)).toEqual([4, 4, 4, 4]);
  expect(new Set(probed.flat()).size).toBe(7);

  const { address, directory, app: spare } = spares.at(-1);
  await spare.close();
  await cluster.open(address, directory, { failureDomain: 2n });
  await eventually('the spare in the new failure domain votes', async () =>
    (await holdersOf('voter')).some((voter) => voter.address === address),
  );

  const [standBy] = await holdersOf('stand-by');
  await standBy.app.close();
  await eventually('a spare replaces the stand-by', async () =>
    (await holdersOf('stand-by')).some((member) => member !== standBy),
  );
});
