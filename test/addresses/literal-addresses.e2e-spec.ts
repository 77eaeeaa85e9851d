/** A member that listens on its IP, and one that is reachable only through a forwarded port. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { canCreateHosts, Hosts, ipIn } from '../support/hosts.js';
import { daemonOn, diagnosis, readiness, TIMEOUT_MS, write } from './members.js';

const FORWARD_PORT = `
  const { connect, createServer } = require('node:net');
  const { pipeline } = require('node:stream');
  createServer((client) => pipeline(client, connect(8443, 'n2'), client, () => {})).listen(9443);`;

describe.skipIf(!canCreateHosts)('members with literal addresses', () => {
  let hosts: Hosts;
  let direct: Daemon, forwarded: Daemon;
  let members: Daemon[] = [];

  beforeAll(async () => {
    hosts = await Hosts.create(3);
    const address = `${hosts.host(3).ip}:9443`;
    const env = {
      MICROCLUSTER_ADDRESS: address,
      MICROCLUSTER_LISTEN_ADDRESS: '0.0.0.0:8443',
      MICROCLUSTER_REQUEST_TIMEOUT: '2s',
    };
    [direct, forwarded] = members = [
      daemonOn(hosts.host(1), { address: `${ipIn(0, 1)}:8443` }),
      daemonOn(hosts.host(2), { address, env }),
    ];
    await Promise.all(members.map((member) => member.start()));
    await direct.bootstrap();
  });

  afterAll(async () => {
    await Promise.all(members.map((member) => member.destroy()));
    await hosts.close();
  });

  it('is not ready while its IP is gone, and the doctor names the cause', async () => {
    await readiness(direct, 200);
    await hosts.changeIps({ n1: ipIn(5, 1) });
    const doctor = await diagnosis(direct, 'n1 has lost its address');
    expect(doctor).toContain('no network interface has 198.18.0.1 anymore');
    await readiness(direct, 503, 'no network interface has 198.18.0.1 anymore');

    await hosts.changeIps({ n1: ipIn(0, 1) });
    await readiness(direct, 200);
    expect(await direct.log()).toMatch(/address-lost[^]*address-restored/);
  });

  it('rejects an address that differs from the configured one', async () => {
    await expect(forwarded.join('unused', `${ipIn(0, 2)}:8443`)).rejects.toThrow(
      'The daemon is configured with the address 198.18.0.3:9443',
    );
  });

  it('joins only once its port is forwarded, and is then healthy', async () => {
    const token = await direct.issueToken('n2');
    // On a slow machine, another step may exceed the short request timeout first.
    await eventually('the rejection', TIMEOUT_MS, () =>
      expect(forwarded.join(token)).rejects.toThrow(
        '"n1" cannot reach this member at 198.18.0.3:9443',
      ),
    );

    hosts.host(3).spawn(process.execPath, ['-e', FORWARD_PORT], { stdio: 'ignore' });
    await eventually('the join', TIMEOUT_MS, () => forwarded.join(token));
    await write(forwarded, 'forwarded');
    await readiness(forwarded, 200);
    expect(await diagnosis(forwarded, 'quorum')).not.toMatch(/"address"|reach|respond/);

    const { metadata } = await direct.request('GET', '/core/1.0/cluster');
    expect(metadata).toContainEqual(
      expect.objectContaining({ name: 'n2', address: '198.18.0.3:9443', status: 'ONLINE' }),
    );
  });
});
