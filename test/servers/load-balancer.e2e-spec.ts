/** Follows "Use a load balancer" with the real HAProxy. */
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  afterAll,
  beforeAll,
  describe,
  expect,
  it,
  onTestFailed,
  onTestFinished,
  vi,
} from 'vitest';
import { startHaproxy } from '../../scripts/bench/haproxy.mjs';
import { freeAddresses } from '../support/addresses.js';
import { ciTool } from '../support/ci-tool.js';
import { DaemonCluster } from '../support/cluster.js';
import { testProgram } from '../support/programs.js';

const SLOW = { timeout: 60_000, interval: 100 };
const haproxy = await ciTool('haproxy');

/** Three daemons that are not started yet, behind HAProxy, which calls them n1 to n3. */
async function prepare() {
  const cluster = await DaemonCluster.prepare(3, {
    program: testProgram('test/overload/application'),
    env: { MICROCLUSTER_NETWORK_LATENCY: '200ms' },
  });
  const [address, ...probes] = await freeAddresses(4);
  const members = cluster.members.map((member, at) => {
    member.nextEnvironment['MICROCLUSTER_METRICS'] = probes[at];
    // The server `web` would reject writes that wait for 2 s, which a transfer takes on a busy machine.
    return { address: `${member.stateDir}.patient`, probes: probes[at] };
  });
  const { directory } = cluster;
  const proxy = await startHaproxy({ program: haproxy, directory, address, members });
  const request = (url, method = 'GET') =>
    fetch(url, { method, signal: AbortSignal.timeout(30_000) });
  const send = async (method, path) => {
    const response = await request(`http://${address}${path}`, method);
    const body = await response.text();
    const member = response.headers.get('x-member');
    if (!response.ok) throw new Error(`${method} ${path} on ${member}: ${response.status} ${body}`);
    return { member, body };
  };
  /** The members that serve six requests in a row. */
  const membersFor = async (method, path) => {
    const names = new Set();
    for (let count = 0; count < 6; count += 1) names.add((await send(method, path)).member);
    return [...names].toSorted();
  };
  return {
    cluster,
    send,
    readers: () => membersFor('GET', '/counts'),
    writers: () => membersFor('POST', '/orders/0'),
    probe: async (number, path) => (await request(`http://${probes[number - 1]}/${path}`)).status,
    close: () => Promise.all([proxy.close(), cluster.close()]),
  };
}

it.runIf(haproxy && process.getuid?.() === 0)('HAProxy drops the privileges of root', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'balancer-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const [address, ...others] = await freeAddresses(4);
  const proxy = await startHaproxy({
    program: haproxy,
    directory,
    address,
    members: others.map((other) => ({ address: other, probes: other })),
    keepsUser: true,
    // Only the installed package creates the account `haproxy`.
    edit: (config) => config.replaceAll(/^  (u|g)(?:ser|roup) haproxy$/gm, '  $1id 65534'),
  });
  onTestFinished(() => proxy.close());

  const status = () => readFile(`/proc/${proxy.pid}/status`, 'utf8');
  await expect.poll(status, { timeout: 10_000 }).toMatch(/^Uid:\t65534.*\nGid:\t65534/m);
});

describe.runIf(haproxy)('three members behind HAProxy', () => {
  let setup;
  let cluster: DaemonCluster;

  beforeAll(async () => {
    setup = await prepare();
    ({ cluster } = setup);
    await Promise.all(cluster.members.map((member) => member.start()));
    await cluster.member(1).bootstrap();
    for (const joiner of cluster.members.slice(1)) await cluster.join(joiner);
    await cluster.settled();
  });
  afterAll(() => setup.close());

  const stored = async () => JSON.parse((await setup.send('GET', '/counts')).body).stored;

  /** Reads and writes on kept-alive connections, without retries, while `work` runs. */
  async function underLoad(work) {
    onTestFailed(async () => {
      for (const member of cluster.members) console.error(await member.log(100));
    });
    const before = await stored();
    const failures: string[] = [];
    let [isOver, orders] = [false, 0];
    const client = async (send) => {
      do
        await send().catch((error) =>
          failures.push(`${new Date().toISOString()} ${error.cause ?? error}`),
        );
      while (!hasEnded());
    };
    const hasEnded = () => isOver;
    const order = () => setup.send('POST', '/orders/5').then(() => (orders += 1));
    const clients = [order, order, order, order, stored, stored].map(client);
    try {
      await work();
    } finally {
      isOver = true;
      await Promise.all(clients);
    }
    return { failures, unacknowledged: (await stored()) - before - orders };
  }

  it('sends changes to the leader, and spreads reads', async () => {
    await expect.poll(setup.readers, SLOW).toEqual(['n1', 'n2', 'n3']);
    await expect.poll(setup.writers, SLOW).toEqual(['n1']);
    expect(await cluster.member(2).request('GET', '/core/1.0/leaderz')).toMatchObject({
      status: 503,
      error: `The member is not a ready leader: leadership: the leader is ${cluster.member(1).address}`,
    });
  });

  it('follows a transfer of leadership, and fails no request', async () => {
    const outcome = await underLoad(async () => {
      await cluster.member(1).control('cluster', 'transfer-leadership', 'c3');
      await vi.waitUntil(async () => (await setup.send('POST', '/search')).member === 'n3', SLOW);
    });
    expect(outcome).toEqual({ failures: [], unacknowledged: 0 });
    await expect.poll(setup.writers, SLOW).toEqual(['n3']);
  });

  it('fails no request during a rolling restart', async () => {
    const outcome = await underLoad(async () => {
      for (const number of [3, 2, 1]) {
        await cluster.member(number).stop();
        await cluster.member(number).start();
        await vi.waitUntil(async () => (await setup.probe(number, 'rolloutz')) === 200, SLOW);
      }
    });
    expect(outcome).toEqual({ failures: [], unacknowledged: 0 });
  });

  it('sends changes to the next leader after a crash', async () => {
    await cluster.settled();
    const leader = await cluster.leader();
    await leader.kill();
    const next = await cluster.leader(cluster.members.filter((member) => member !== leader));
    await expect.poll(setup.writers, SLOW).toEqual([next.name.replace('c', 'n')]);
  });
});

it.runIf(haproxy)('sends nothing to a witness, although it leads and is ready', async () => {
  const { cluster, writers, probe, close } = await prepare();
  onTestFinished(close);
  const [witness, machine] = cluster.members;
  witness.nextArguments.push('--witness');
  await Promise.all([witness.start(), machine.start()]);
  await witness.bootstrap();
  await expect.poll(() => probe(1, 'readyz'), SLOW).toBe(200);
  expect(await cluster.leader([witness])).toBe(witness);
  expect(await probe(1, 'leaderz')).toBe(503);

  await cluster.join(machine);
  await expect.poll(writers, SLOW).toEqual(['n2']);
});
