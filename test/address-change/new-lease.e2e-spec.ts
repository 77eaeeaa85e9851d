/** Machines whose configured address has no host get new IPs. */
import { expect, it } from 'vitest';
import { daemonOn, write } from '../addresses/members.js';
import { canCreateHosts, Hosts, ipIn } from '../support/hosts.js';

it.skipIf(!canCreateHosts)(
  'follows a new DHCP lease, but only if it is configured to',
  async () => {
    await using hosts = await Hosts.create(2);
    const member = (number: number) => {
      const daemon = daemonOn(hosts.host(number), { address: `${ipIn(0, number)}:8443` });
      daemon.nextEnvironment['MICROCLUSTER_ADDRESS'] = ':8443';
      // A member without its IP waits for the whole timeout.
      daemon.nextEnvironment['MICROCLUSTER_HANDOVER_TIMEOUT'] = '0s';
      return daemon;
    };
    const [voter, standBy] = [member(1), member(2)];
    try {
      await Promise.all([voter.start(), standBy.start()]);
      await voter.bootstrap();
      await standBy.join(await voter.issueToken(standBy.name));

      await hosts.changeIps({ n1: ipIn(7, 1) });
      expect(await voter.exit()).toMatchObject({ code: 1 });
      expect(await voter.log()).toContain('has changed from 198.18.0.1:8443 to 198.18.7.1:8443');

      voter.nextEnvironment['MICROCLUSTER_ADDRESS'] = '';
      await expect(voter.start()).rejects.toThrow(
        /no longer has the address.*MICROCLUSTER_ADDRESS/,
      );

      voter.nextEnvironment['MICROCLUSTER_ADDRESS'] = ':8443';
      await voter.start();
      await write(standBy, 'moved');
      const { metadata } = await standBy.request('GET', '/core/1.0/cluster');
      expect(metadata).toMatchObject([
        { name: 'n1', address: '198.18.7.1:8443', status: 'ONLINE' },
        { name: 'n2', address: '198.18.0.2:8443', status: 'ONLINE' },
      ]);
    } finally {
      await Promise.all([voter.destroy(), standBy.destroy()]);
    }
  },
);
