/** A member with a management server keeps running when it starts without a quorum. */
import { join } from 'node:path';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { expect, it } from 'vitest';
import { DatagramReceiver } from '../../libs/dqlite/src/native/datagram.fixture.js';
import { TestCluster } from '../support/cluster.js';

const POLL = { timeout: 60_000 };

it('outlasts the ready timeout, stops gracefully, and starts when the quorum returns', async () => {
  await using cluster = await TestCluster.form(2);
  const [voter, other] = [cluster.member(1), cluster.member(2)];
  await Promise.all([voter.kill(), other.kill()]);
  using systemd = new DatagramReceiver(join(cluster.directory, 'notify'));
  Object.assign(other.nextEnvironment, {
    MICROCLUSTER_MANAGEMENT_ADDRESS: await freeAddress(),
    MICROCLUSTER_READY_TIMEOUT: '8s',
    NOTIFY_SOCKET: systemd.address,
  });
  const startAndWait = async (): Promise<void> => {
    other.spawn();
    await expect.poll(() => systemd.take().join('\n'), POLL).toMatch(/READY=1|STOPPING=1/);
    const { error } = await other.request('GET', '/core/1.0/readyz');
    expect(error).toContain('this member has not reached a quorum yet');
  };

  await startAndWait();
  expect(await other.stop()).toEqual({ code: 0, signal: null });
  systemd.take();

  await startAndWait();
  await voter.start();
  await expect.poll(async () => (await other.request('GET', '/1.0/items')).status, POLL).toBe(200);
});
