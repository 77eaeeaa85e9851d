/** After a restore, the members of an application without `@OnRestore()` restart, or are named. */
import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { DatagramReceiver } from '../../libs/dqlite/src/native/datagram.fixture.js';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';

const POLL = { timeout: 60_000, interval: 250 };

const doctor = async (member: Daemon) => (await member.tryControl('doctor')).out;

it('restarts supervised members one at a time, and only while the others keep the quorum', async () => {
  await using cluster = await DaemonCluster.prepare(3);
  using manager = new DatagramReceiver(join(cluster.directory, 'notify'));
  const [c1, c2, c3] = cluster.members;
  const events: string[] = [];
  /** Does what `Restart=on-failure` does. */
  const supervise = async (member: Daemon): Promise<void> => {
    member.nextEnvironment['NOTIFY_SOCKET'] = manager.address;
    const child: ChildProcess = member.spawn();
    child.once('exit', (code) => {
      if (code !== 75) return;
      events.push(`${member.name} exited`);
      void supervise(member).then(() => events.push(`${member.name} started`));
    });
    await expect
      .poll(() => member.request('GET', '/core/1.0/ready'), { ...POLL, interval: 20 })
      .toMatchObject({ status: 200 });
    manager.take();
  };
  await Promise.all([supervise(c1), supervise(c2), c3.start()]);
  await c1.bootstrap();
  for (const joiner of [c2, c3]) await cluster.join(joiner);
  await cluster.settled();
  const backup = join(cluster.directory, 'backup.mcb');
  await c1.control('backup', backup);
  await c3.kill();

  const restore = await c1.tryControl('restore', backup, '--yes');
  expect(restore).toMatchObject({ code: 0, err: expect.not.stringContaining('Restart') });
  await expect
    .poll(() => doctor(c1), POLL)
    .toContain('Wait until c2 restarts by itself (the quorum needs it until c3 is ready)');
  expect(events).toEqual([]);

  await c3.start();
  await expect.poll(() => events, POLL).toHaveLength(4);
  const order = events[0] === 'c1 exited' ? ['c1', 'c2'] : ['c2', 'c1'];
  expect(events).toEqual(order.flatMap((name) => [`${name} exited`, `${name} started`]));
  await expect.poll(() => doctor(c1), POLL).not.toContain('before the restore');

  await cluster.settled();
  const again = await c3.tryControl('restore', backup, '--yes');
  expect(again.err).toMatch(/Restart these members.*: c3\n/);
  expect(await doctor(c3)).toContain('Restart the daemon on c3');
  await expect.poll(() => events, POLL).toHaveLength(8);
});

it('restarts the only member after it has responded', async () => {
  await using cluster = await DaemonCluster.prepare(1, { engine: 'sqlite' });
  using manager = new DatagramReceiver(join(cluster.directory, 'notify'));
  const member = cluster.member(1);
  member.nextEnvironment['NOTIFY_SOCKET'] = manager.address;
  const child = member.spawn();
  await expect
    .poll(() => member.request('GET', '/core/1.0/ready'), POLL)
    .toMatchObject({ status: 200 });
  await member.bootstrap();
  const backup = join(cluster.directory, 'backup.mcb');
  await member.control('backup', backup);
  manager.take();

  expect(await member.control('restore', backup, '--yes')).toContain('Restored');

  await expect.poll(() => child.exitCode, POLL).toBe(75);
});
