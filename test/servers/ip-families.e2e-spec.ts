/** Listeners on `[::]`, which the generated image uses on every machine. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../../libs/engine/support/folder.fixture.js';
import { freeAddresses } from '../support/addresses.js';
import { Daemon } from '../support/daemon.js';

const hasIpv6 = networkInterfaces()['lo']?.some(({ address }) => address === '::1') === true;

/** Bootstraps a member, and returns the loopback IPs at which its Core API and its metrics accept connections. */
async function acceptingIps(prefix: string[]): Promise<string[][]> {
  const directory = await temporaryFolder();
  const addresses = await freeAddresses(2);
  const ports = addresses.map((address) => Number(address.split(':')[1]));
  const daemon = new Daemon({
    name: 'c1',
    address: addresses[0],
    stateDir: join(directory, 'state'),
    logFile: join(directory, 'log'),
    prefix,
    env: {
      MICROCLUSTER_LISTEN_ADDRESS: `[::]:${ports[0]}`,
      MICROCLUSTER_METRICS: `[::]:${ports[1]}`,
    },
  });
  onTestFinished(() => daemon.destroy());
  await daemon.start();
  await daemon.bootstrap();
  const ifAccepting = (port: number, ip: string) => {
    const socket = connect(port, ip);
    return once(socket, 'connect')
      .then(
        () => [ip],
        () => [],
      )
      .finally(() => socket.destroy());
  };
  return Promise.all(
    ports.map(async (port) => [
      ...(await ifAccepting(port, '127.0.0.1')),
      ...(await ifAccepting(port, '::1')),
    ]),
  );
}

it.runIf(hasIpv6)('accept both families', async () => {
  expect(await acceptingIps([])).toEqual([
    ['127.0.0.1', '::1'],
    ['127.0.0.1', '::1'],
  ]);
});

it('accept IPv4 if the kernel has no IPv6', async () => {
  const launcher = join(await temporaryFolder(), 'without-ipv6');
  execFileSync('cc', ['-o', launcher, join(import.meta.dirname, 'without-ipv6.c')]);

  expect(await acceptingIps([launcher])).toEqual([['127.0.0.1'], ['127.0.0.1']]);
});
