/** A member with a management server or a virtual address keeps running when it starts without a quorum. */
import { join } from 'node:path';
import { DqliteError } from '@microcluster/dqlite';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { expect, it, onTestFinished, vi } from 'vitest';
import { DatagramReceiver } from '../../libs/dqlite/src/native/datagram.fixture.js';
import { FailpointCluster } from '../failpoints/failpoint-cluster.js';
import { DaemonCluster } from '../support/cluster.js';

const POLL = { timeout: 60_000 };
/** No keepalived runs here, so no interface gets this address. */
const VIRTUAL_ADDRESS = '192.0.2.100';

/** Two members that are both down. `other` is not a voter, and reports to `systemd` from its next start. */
async function afterPowerCut(environment: Record<string, string>) {
  const cluster = await DaemonCluster.form(2);
  onTestFinished(() => cluster.close());
  const [voter, other] = [cluster.member(1), cluster.member(2)];
  await Promise.all([voter.kill(), other.kill()]);
  const systemd = new DatagramReceiver(join(cluster.directory, 'notify'));
  onTestFinished(() => systemd[Symbol.dispose]());
  const probes = await freeAddress();
  Object.assign(other.nextEnvironment, environment, {
    MICROCLUSTER_METRICS: probes,
    MICROCLUSTER_READY_TIMEOUT: '8s',
    NOTIFY_SOCKET: systemd.address,
    WATCHDOG_USEC: '1000000',
  });
  const probe = async (path: string) => (await fetch(`http://${probes}${path}`)).status;
  const notifications = () => systemd.take().join('\n');
  return { voter, other, probe, notifications };
}

it.each([
  ['MICROCLUSTER_MANAGEMENT_ADDRESS', freeAddress],
  ['MICROCLUSTER_VIRTUAL_ADDRESS', () => VIRTUAL_ADDRESS],
])(
  'with %s, outlasts the ready timeout, stops gracefully, and starts when the quorum returns',
  async (variable, value) => {
    const { voter, other, probe, notifications } = await afterPowerCut({
      [variable]: await value(),
    });
    const startAndWait = async (): Promise<void> => {
      other.spawn();
      await expect.poll(notifications, POLL).toMatch(/READY=1|STOPPING=1/);
      const { error } = await other.request('GET', '/core/1.0/readyz');
      expect(error).toContain('this member has not reached a quorum yet');
      await expect.poll(notifications, POLL).toContain('WATCHDOG=1');
      expect([await probe('/livez?virtual-address'), await probe('/readyz')]).toEqual([200, 503]);
    };

    await startAndWait();
    expect(await other.stop()).toEqual({ code: 0, signal: null });
    notifications();

    await startAndWait();
    await voter.start();
    await expect
      .poll(async () => (await other.request('GET', '/1.0/items')).status, POLL)
      .toBe(200);
  },
);

it('exits after the ready timeout without either', async () => {
  const { other } = await afterPowerCut({});
  other.spawn();

  expect(await other.exit()).toEqual({ code: 1, signal: null });
});

it("with a virtual address, keeps extending systemd's timeout while its move waits for a quorum", async () => {
  const { other, probe, notifications } = await afterPowerCut({
    MICROCLUSTER_ADDRESS: await freeAddress(),
    MICROCLUSTER_VIRTUAL_ADDRESS: VIRTUAL_ADDRESS,
  });
  other.spawn();

  for (let count = 0; count < 3; count += 1)
    await expect.poll(notifications, POLL).toMatch(/EXTEND_TIMEOUT_USEC=\d+\n.*cannot move/);
  expect(await probe('/livez?virtual-address')).toBe(200);
});

it('with a virtual address, opens the database again if it loses the quorum later in its start', async () => {
  vi.stubEnv('MICROCLUSTER_VIRTUAL_ADDRESS', VIRTUAL_ADDRESS);
  onTestFinished(() => void vi.unstubAllEnvs());
  await using one = await FailpointCluster.prepare(1, 1);
  await one.cluster.stop(1);
  const failpoints = one.failpoints(1);
  failpoints.waitAt('restart:schema-passed', () => {
    failpoints.reached.clear();
    throw new DqliteError('NO_LEADER', { servers: 'n1', reason: 'refused' });
  });

  await one.cluster.start(1);

  expect(failpoints.reached).toContain('restart:database-opened');
  expect(await one.isMember(1)).toBe(true);
});
