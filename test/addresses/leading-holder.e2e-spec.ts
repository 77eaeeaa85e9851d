/** Leadership follows the virtual address, which the test moves in place of keepalived. Each test continues the last. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { SETTLE_MS } from '../../libs/dqlite/src/app/leadership/pacing.js';
import type { Daemon } from '../support/daemon.js';
import { canCreateHosts, Hosts, ipIn } from '../support/hosts.js';
import { testProgram } from '../support/programs.js';
import { daemonOn, TIMEOUT_MS } from './members.js';

const PROGRAM = testProgram('test/addresses/leading-holder-application');
const ADDRESS = ipIn(0, 100);
const POLL = { timeout: TIMEOUT_MS, interval: 500 };

describe.skipIf(!canCreateHosts)('leadership', () => {
  let hosts: Hosts;
  let daemons: Daemon[] = [];

  async function giveAddressTo(...names: string[]): Promise<void> {
    for (const host of hosts.all) {
      await host.run('ip', 'address', 'flush', 'to', `${ADDRESS}/32`);
      if (names.includes(host.name))
        await host.run('ip', 'address', 'add', `${ADDRESS}/32`, 'dev', 'eth0');
    }
  }

  async function leader(): Promise<string | undefined> {
    const { metadata } = await daemons[0].request('GET', '/core/internal/presence');
    return daemons.find(({ address }) => address === metadata.leader)?.name;
  }

  /** The leaders during twice the time after which the address counts as settled. */
  async function leaders(): Promise<unknown[]> {
    const seen = new Set();
    const observe = async () => seen.add(await leader()) && performance.now();
    await expect.poll(observe, POLL).toBeGreaterThan(performance.now() + 2 * SETTLE_MS);
    return [...seen].filter(Boolean);
  }

  const post = (host, path: string) =>
    host.run('curl', '-sSf', '-X', 'POST', `http://127.0.0.1:3000/${path}`);

  beforeAll(async () => {
    hosts = await Hosts.create(3);
    const env = {
      MICROCLUSTER_METRICS: ':9464',
      MICROCLUSTER_NETWORK_LATENCY: '200ms',
      MICROCLUSTER_VIRTUAL_ADDRESS: ADDRESS,
    };
    daemons = hosts.all.map((host) =>
      daemonOn(host, { program: PROGRAM, address: `${host.ip}:8443`, env }),
    );
    const [first, ...joiners] = daemons;
    await Promise.all(daemons.map((daemon) => daemon.start()));
    await first.bootstrap();
    for (const joiner of joiners) await joiner.join(await first.issueToken(joiner.name));
  });

  afterAll(async () => {
    await Promise.all(daemons.map((daemon) => daemon.destroy()));
    await hosts.close();
  });

  it('follows the address under load, and fails no call on any member', async () => {
    for (const host of hosts.all) await post(host, 'load');
    for (const name of ['n2', 'n3', 'n1']) {
      await giveAddressTo(name);
      await expect.poll(leader, POLL).toBe(name);
    }
    expect(await Promise.all(hosts.all.map((host) => post(host, 'stop')))).toEqual([
      '[]',
      '[]',
      '[]',
    ]);
  });

  it('stays while two members hold the address', async () => {
    await giveAddressTo('n2', 'n3');
    expect(await leaders()).toEqual(['n1']);
  });

  it('waits for a long read on a third member', async () => {
    await giveAddressTo('n2');
    await post(hosts.host(3), 'long-read');
    await expect.poll(() => daemons[0].log(), POLL).toContain('transaction is running on n3');
    expect(await post(hosts.host(3), 'stop')).toBe('[]');
    await expect.poll(leader, POLL).toBe('n2');
  });

  it('stays where an operator has put it through a third member', async () => {
    await daemons[0].control('cluster', 'transfer-leadership', 'n3');
    expect(await leaders()).toEqual(['n3']);
  });

  it('goes to the holder if the operator names no member, and then follows the address again', async () => {
    expect(await daemons[0].control('cluster', 'transfer-leadership')).toContain('n2');
    await giveAddressTo('n3');
    await expect.poll(leader, POLL).toBe('n3');
    await giveAddressTo('n2');
    await expect.poll(leader, POLL).toBe('n2');
  });

  it('goes to the holder at a shutdown, and follows the address while a member is down', async () => {
    await giveAddressTo('n3');
    await daemons[1].stop();
    expect(await leader()).toBe('n3');
    await giveAddressTo('n1');
    await expect.poll(leader, POLL).toBe('n1');
  });

  it('does not block reads for long if a pause is never ended', async () => {
    const paused = await daemons[2].request('POST', '/core/internal/leadership', {
      action: 'pause',
    });
    expect(paused.status).toBe(200);
    expect(await daemons[2].control('sql', 'SELECT 6 * 7')).toContain('42');
  });
});
