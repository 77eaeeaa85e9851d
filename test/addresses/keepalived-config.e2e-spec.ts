/** `microctl virtual-address config` on a simulated host, checked by the real keepalived. */
import { writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ciTool } from '../support/ci-tool.js';
import { canCreateHosts, Hosts, ipIn, type Host } from '../support/hosts.js';
import { runProgram } from '../support/programs.js';
import { daemonOn } from './members.js';

const keepalived = (await ciTool('keepalived')) ?? '';

describe.skipIf(!canCreateHosts || !keepalived)("keepalived's configuration", () => {
  let hosts: Hosts;
  let host: Host;

  /** @param variables by their names without `MICROCLUSTER_` */
  function config(variables: Record<string, string>, ...args: string[]) {
    const all = { METRICS: ':9464', VIRTUAL_ADDRESS: ipIn(0, 100), ...variables };
    const env = Object.fromEntries(
      Object.entries(all).map(([name, text]) => [`MICROCLUSTER_${name}`, text]),
    );
    env['PATH'] = `${dirname(keepalived)}:${process.env['PATH']}`;
    return runProgram('microctl', [...args, 'virtual-address', 'config'], env, '', host.prefix);
  }

  beforeAll(async () => {
    hosts = await Hosts.create(2);
    host = hosts.host(1);
    for (const command of [
      'link add eth1 up type veth peer name odd#name',
      'link set odd#name up',
      'address add 198.18.7.1/24 dev eth1',
      'address add 198.19.0.1/24 dev odd#name',
      // As from DHCPv6, the address has no network, and the route comes from the router.
      'address add 2001:db8::1/128 dev eth1 nodad',
      'route add 2001:db8::/64 dev eth1',
      'route add default via 198.18.0.254',
      'route add 203.0.113.0/24 via 198.18.0.253',
    ]) {
      await host.run('ip', ...command.split(' '));
    }
  });

  afterAll(() => hosts.close());

  it.each([
    [{}, /interface eth0\n {2}virtual_router_id 100\n[^]* 198.18.0.100\/32\n/],
    [{ VIRTUAL_ADDRESS: '198.18.1.0' }, /virtual_router_id 255\n/],
    [{ VIRTUAL_ADDRESS: '198.18.7.9' }, /interface eth1\n/],
    [{ VIRTUAL_ADDRESS: '198.18.7.9', VIRTUAL_INTERFACE: 'eth0\r' }, /interface eth0\n/],
    [
      { VIRTUAL_ADDRESS: '2001:DB8::1A2' },
      /eth1\n.*_id 162\n[^]* 2001:db8::1a2\/128 preferred_lft 0\n/,
    ],
    [{ VIRTUAL_ROUTER_ID: '7' }, /virtual_router_id 7\n/],
    [{ METRICS: '0.0.0.0:99' }, /http:\/\/127.0.0.1:99\/readyz/],
    [{ METRICS: '[::1]:99' }, /http:\/\/\[::1\]:99\/readyz/],
  ])('is valid for %j', async (variables, expected) => {
    const { out, err } = await config(variables);
    expect(out + err).toMatch(expected);
    const file = join(host.directory, 'keepalived.conf');
    await writeFile(file, out);
    await host.run(keepalived, '--config-test', '--use-file', file);
  });

  it.each([
    [{ VIRTUAL_ADDRESS: '' }, 'MICROCLUSTER_VIRTUAL_ADDRESS is not set'],
    [{ VIRTUAL_ADDRESS: '198.18.0.100\n}' }, 'is not an IP address'],
    [{ VIRTUAL_ADDRESS: '192.0.2.100' }, 'is in none of the networks'],
    [{ VIRTUAL_ADDRESS: '203.0.113.5' }, 'is in none of the networks'],
    [{ VIRTUAL_ADDRESS: '2001:db8:1::1' }, 'is in none of the networks'],
    [{ VIRTUAL_ADDRESS: '198.18.0.1' }, "is this machine's own address"],
    [{ VIRTUAL_ADDRESS: '2001:db8::1' }, "is this machine's own address"],
    [{ VIRTUAL_ADDRESS: '198.18.0.2', FOUNDERS: 'n1=n1,n2=n2' }, "a member's own address"],
    [{ FOUNDERS: 'n1=n1,n9=198.18.0.100,n8=unknown' }, "a member's own address"],
    [{ VIRTUAL_ADDRESS: '198.18.7.0' }, 'network, broadcast or gateway address'],
    [{ VIRTUAL_ADDRESS: '198.18.7.255' }, 'network, broadcast or gateway address'],
    [{ VIRTUAL_ADDRESS: '198.18.0.254' }, 'network, broadcast or gateway address'],
    [{ WITNESS: '1' }, 'a witness never holds the virtual address'],
    [{ METRICS: '' }, 'MICROCLUSTER_METRICS is not set'],
    [{ METRICS: '127.0.0.1:1/"\nnotify /bin/true' }, "keepalived needs the daemon's probes"],
    [{ METRICS: '[fe80::1%$(id)]:1' }, 'cannot contain'],
    [{ VIRTUAL_INTERFACE: 'eth1' }, 'set MICROCLUSTER_VIRTUAL_INTERFACE to eth0'],
    [{ VIRTUAL_INTERFACE: 'eth0\nnotify /bin/true' }, 'is not in a network of the interface'],
    [{ VIRTUAL_ADDRESS: '198.19.0.9' }, 'cannot contain "odd#name"'],
    [{ VIRTUAL_ROUTER_ID: '256' }, 'from 1 to 255'],
    [{ VIRTUAL_ROUTER_ID: '7\npriority 255' }, 'from 1 to 255'],
  ])('is not printed for %j', async (variables, error) => {
    expect(await config(variables)).toEqual({
      code: 1,
      out: '',
      err: expect.stringContaining(error),
    });
  });

  it('rejects the address of a member that only the state directory lists', async () => {
    const { ip } = hosts.host(2);
    const env = { MICROCLUSTER_VIRTUAL_ADDRESS: ipIn(0, 100) };
    const member = daemonOn(hosts.host(2), { address: `${ip}:8443`, env });
    try {
      await member.start();
      await expect(
        member.control('init', 'n2', `${ipIn(0, 100)}:8443`, '--bootstrap'),
      ).rejects.toThrow("a member's own address");
      await member.bootstrap();
      await member.stop();
      const { err } = await config({ VIRTUAL_ADDRESS: ip }, '--state-dir', member.stateDir);
      expect(err).toContain("a member's own address");
    } finally {
      await member.destroy();
    }
  });
});
