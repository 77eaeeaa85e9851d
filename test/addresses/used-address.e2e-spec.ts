/** A virtual address that is in use. All traffic stays between the test's hosts, of which n3 is another device. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Daemon } from '../support/daemon.js';
import { canCreateHosts, Hosts, ipIn } from '../support/hosts.js';
import { daemonOn, TIMEOUT_MS } from './members.js';

const PUT = `
  const [url, token, address, client] = process.argv.slice(1);
  const headers = { authorization: 'Bearer ' + token, 'content-type': 'application/json' };
  if (client) headers['x-forwarded-for'] = client;
  require('node:https')
    .request(url, { method: 'PUT', headers, rejectUnauthorized: false }, (it) => it.pipe(process.stdout))
    .end(JSON.stringify({ address }));`;

describe.skipIf(!canCreateHosts)('a virtual address', { timeout: TIMEOUT_MS }, () => {
  let hosts: Hosts;
  let daemons: Daemon[] = [];

  const set = (address: string) => daemons[0].control('virtual-address', 'set', address, '--yes');
  const ip = (host: number, line: string) => hosts.host(host).run('ip', ...line.split(' '));

  beforeAll(async () => {
    hosts = await Hosts.create(3);
    const env = {
      MICROCLUSTER_MANAGEMENT_ADDRESS: ':8444',
      MICROCLUSTER_MANAGEMENT_TRUSTED_PROXIES: ipIn(0, 3),
    };
    daemons = hosts.all
      .slice(0, 2)
      .map((host) => daemonOn(host, { address: `${host.ip}:8443`, env }));
    await Promise.all(daemons.map((daemon) => daemon.start()));
    await daemons[0].bootstrap();
    await daemons[1].join(await daemons[0].issueToken('n2'));
  }, TIMEOUT_MS);

  afterAll(async () => {
    await Promise.all(daemons.map((daemon) => daemon.destroy()));
    await hosts.close();
  });

  it("is rejected if it is the administrator's, also behind a trusted proxy", async () => {
    const token = (
      await daemons[0].control('api-tokens', 'create', 'test', '--scopes', 'admin')
    ).trim();
    const url = `https://${ipIn(0, 1)}:8444/core/1.0/virtual-address`;
    const put = (...words: string[]) =>
      hosts.host(3).run(process.execPath, '-e', PUT, url, token, ...words);
    const client = ipIn(0, 50);

    for (const words of [
      [ipIn(0, 3)],
      [client, client],
      [client, `::ffff:${client}`],
      [client, '::ffff:c612:32'],
    ]) {
      expect(await put(...words)).toContain('the computer that sent this request');
    }
    expect(await put(ipIn(0, 3), client)).toContain('another device');
  });

  it('is rejected if a device responds at it, although the member has never contacted that device', async () => {
    await ip(3, `address add ${ipIn(0, 60)}/16 dev eth0`);
    for (const host of [1, 2, 3]) await ip(host, `address add fd00::${host}/64 dev eth0 nodad`);

    for (const address of [ipIn(0, 60), 'fd00::3']) {
      await expect(set(address)).rejects.toThrow('belongs to another device');
    }
  });

  it('is judged by a response, and not by a stale neighbor entry', async () => {
    const markStale = () => ip(1, `neighbor change ${ipIn(0, 60)} dev eth0 nud stale`);
    await markStale();
    await expect(set(ipIn(0, 60))).rejects.toThrow('belongs to another device');

    await ip(3, `address delete ${ipIn(0, 60)}/16 dev eth0`);
    await markStale();

    expect(await set(ipIn(0, 60))).toContain('is now');
  });

  it('is accepted if a member holds it, or has just released it', async () => {
    const address = ipIn(0, 70);
    await ip(2, `address add ${address}/32 dev eth0`);
    for (const _ of ['new', 'again']) expect(await set(address)).toContain('is now');
    await daemons[0].control('virtual-address', 'clear', '--yes');
    await ip(2, `address delete ${address}/32 dev eth0`);

    expect(await ip(1, `neighbor show ${address}`)).toContain('REACHABLE');
    expect(await set(address)).toContain('is now');
  });
});
