/** The status, the member list, the doctor and leadership transfers in a cluster of two machines and a witness. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';
import { eventually } from '../support/eventually.js';

const TIMEOUT_MS = 180_000;

let cluster: DaemonCluster;

beforeAll(async () => {
  cluster = await DaemonCluster.prepare(3);
  cluster.member(2).nextArguments.push('--witness');
  await Promise.all(cluster.members.map((member) => member.start()));
  await cluster.member(1).bootstrap();
  for (const joiner of cluster.members.slice(1)) await cluster.join(joiner);
  await cluster.settled();
}, TIMEOUT_MS);
afterAll(() => cluster.close());

async function witnesses() {
  const { metadata: list } = await cluster.member(1).request('GET', '/core/1.0/cluster');
  const { metadata: overview } = await cluster.member(1).request('GET', '/core/1.0/overview');
  return [list, overview.members].map((members) =>
    members.filter((member) => 'witness' in member).map(({ name, witness }) => [name, witness]),
  );
}

it('marks the witness in the member list and the status', { timeout: TIMEOUT_MS }, async () => {
  expect(await cluster.member(3).control('cluster', 'list')).toMatch(/c2 .* voter \(witness\)/);
  expect(await cluster.member(2).control('status')).toMatch(/c2 .* voter \(witness\)/);
  expect(await cluster.member(1).control('cluster', 'list', '--format', 'yaml')).toContain(
    'witness: true',
  );
});

it('transfers leadership only between the two machines', { timeout: TIMEOUT_MS }, async () => {
  const { err } = await cluster.member(1).tryControl('cluster', 'transfer-leadership', 'c2');
  expect(err).toContain('"c2" is a witness');

  await cluster.member(1).control('cluster', 'transfer-leadership');
  expect((await cluster.leader()).name).toBe('c3');
});

it('warns while only one machine serves the application', { timeout: TIMEOUT_MS }, async () => {
  await cluster.member(3).kill();

  await eventually('the warning', TIMEOUT_MS / 2, async () => {
    const { out } = await cluster.member(2).tryControl('doctor', '--format', 'json');
    expect(out).toContain('Only one member serves the application: c1');
  });
  await eventually('c1 to lead', TIMEOUT_MS / 2, async () => {
    expect((await cluster.leader()).name).toBe('c1');
  });
  await cluster.member(3).start();
});

it(
  'marks an offline witness, until it restarts as an ordinary member',
  { timeout: TIMEOUT_MS },
  async () => {
    const witness = cluster.member(2);
    await witness.stop();
    await cluster.until('c2 to be offline', (rows) => rows[1]?.status === 'UNREACHABLE');
    expect(await witnesses()).toEqual([[['c2', true]], [['c2', true]]]);

    witness.nextArguments.length = 0;
    await witness.start();

    await eventually('no witness', TIMEOUT_MS / 2, async () => {
      expect(await witnesses()).toEqual([[], []]);
    });
  },
);

it(
  'takes the only vote back from the witness when one machine is left',
  { timeout: TIMEOUT_MS },
  async () => {
    await using pair = await DaemonCluster.prepare(2, { heartbeat: '2s' });
    const [machine, witness] = pair.members;
    witness.nextArguments.push('--witness');
    await Promise.all([machine.start(), witness.start()]);
    await machine.bootstrap();
    await pair.join(witness);
    await machine.stop();
    expect(await pair.leader([witness])).toBe(witness);

    await machine.start();

    await pair.until(
      'c1 to be the only voter',
      ([c1, c2]) => c1.role === 'voter' && c2.role === 'stand-by',
    );
    await eventually('c1 to lead', TIMEOUT_MS / 2, async () =>
      expect(await pair.leader()).toBe(machine),
    );
  },
);
