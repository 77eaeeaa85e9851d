/** Three members with host names, on hosts whose IPs change. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import type { Daemon } from '../support/daemon.js';
import { canCreateHosts, Hosts, ipIn, type Host } from '../support/hosts.js';
import { lostWrites } from '../support/writer.js';
import { daemonOn, diagnosis, readiness, write } from './members.js';

const memberRows = z.array(z.object({ role: z.string(), status: z.string() }));
const ALL_ONLINE = ['voter ONLINE', 'voter ONLINE', 'voter ONLINE'];

describe.skipIf(!canCreateHosts)('a cluster with host names', () => {
  let hosts: Hosts;
  let n1: Daemon, n2: Daemon, n3: Daemon;
  let members: Daemon[] = [];

  beforeAll(async () => {
    hosts = await Hosts.create(3);
    [n1, n2, n3] = members = [
      daemonOn(hosts.host(1)),
      daemonOn(hosts.host(2)),
      daemonOn(hosts.host(3)),
    ];
    await Promise.all(members.map((member) => member.start()));
    await n1.control('init', 'n1', 'N1:8443', '--bootstrap');
    await n2.join(await n1.issueToken('n2'));
    await n1.request('POST', '/1.0/items', { name: 'first' });
  });

  afterAll(async () => {
    await Promise.all(members.map((member) => member.destroy()));
    await hosts.close();
  });

  async function statuses(via: Daemon): Promise<string[]> {
    const { metadata } = await via.request('GET', '/core/1.0/cluster');
    return memberRows.parse(metadata).map(({ role, status }) => `${role} ${status}`);
  }

  async function expectWorkingCluster(label: string): Promise<void> {
    await Promise.all(members.map((member) => write(member, label)));
    for (const member of members) await expect.poll(() => statuses(member)).toEqual(ALL_ONLINE);
    expect(await lostWrites(n3, ['first'])).toEqual([]);
  }

  it('rejects a name that does not resolve, and keeps the token usable', async () => {
    const token = await n2.issueToken('n3');
    await expect(n3.join(token, 'n33:8443')).rejects.toThrow(
      'The host name "n33" cannot be resolved on n3',
    );
    await hosts.updateNames({ n3: [] });
    await expect(n3.join(token)).rejects.toThrow('The host name "n3" cannot be resolved on n1');

    await hosts.updateNames();
    await n3.joinByCommand(token);
    await expectWorkingCluster('formed');
  });

  it('comes back when every IP changes while the members run', async () => {
    await hosts.renumber(1);
    await expectWorkingCluster('renumbered');
    // The kernel would keep the connections of the old IPs for 15 minutes, and Raft would keep using them.
    const stale = (host: Host) =>
      host.run(
        'ss',
        '-Htn',
        'state',
        'established',
        'src',
        `${ipIn(0, 0)}/24`,
        'and',
        'dport',
        '=',
        ':8443',
      );
    for (const host of hosts.all) await expect.poll(() => stale(host)).toBe('');
  });

  it('reports a member without an IP, and one whose name has its old IP', async () => {
    await hosts.changeIps({ n3: '' }, { updateNames: false });
    expect(await readiness(n3, 503, 'lost its address')).toContain('has no IP address');

    await hosts.changeIps({ n3: ipIn(2, 3) }, { updateNames: false });
    const doctor = await diagnosis(n3, 'n1 and n2 cannot reach n3 at n3:8443');
    expect(doctor).toContain('the host name resolves to the current IP of n3');

    await hosts.updateNames();
    await readiness(n3, 200);
    await expect.poll(() => statuses(n1)).toEqual(ALL_ONLINE);
  });

  it('rejects connections for another member after a restart with swapped IPs, and recovers', async () => {
    await Promise.all(members.map((member) => member.kill()));
    const [a = '', b = '', c = ''] = hosts.all.map(({ ip }) => ip);
    await hosts.changeIps({ n1: b, n2: c, n3: a }, { updateNames: false });
    for (const member of members) member.spawn();
    const doctor = await diagnosis(n1, 'Cannot connect to n3:8443: another member');
    expect(doctor).not.toContain('does not trust');

    // Each name gets the right IP last, after one where nothing responds and one of another member.
    const unused = ipIn(9, 9);
    await hosts.updateNames({ n1: [unused, a, b], n2: [unused, b, c], n3: [unused, c, a] });
    await expectWorkingCluster('swapped');
  });
});
