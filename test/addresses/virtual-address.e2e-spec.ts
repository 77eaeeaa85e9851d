/** Three members with the real keepalived, and a client. Each test continues the previous one. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { openSync, closeSync } from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { ciTool } from '../support/ci-tool.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { canCreateHosts, Hosts, ipIn, type Host } from '../support/hosts.js';
import { PollingClient } from '../support/polling-client.js';
import { testProgram } from '../support/programs.js';
import { daemonOn, diagnosis, readiness, TIMEOUT_MS } from './members.js';

const keepalived = (await ciTool('keepalived')) ?? '';
const PROGRAM = testProgram('test/addresses/virtual-address-application');

interface Machine {
  readonly host: Host;
  readonly daemon: Daemon;
  keepalived?: ChildProcess;
}

describe.skipIf(!canCreateHosts || !keepalived).each([
  { family: 'IPv4', ipOf: (number: number) => ipIn(0, number), prefix: 32 },
  { family: 'IPv6', ipOf: (number: number) => `2001:db8::${number}`, prefix: 128 },
])('a virtual $family address', { timeout: 4 * TIMEOUT_MS }, ({ family, ipOf, prefix }) => {
  const inUrl = (ip: string) => (family === 'IPv6' ? `[${ip}]` : ip);
  const address = ipOf(100);
  const url = `http://${inUrl(address)}:3000`;
  let hosts: Hosts;
  let client: Host;
  let machines: Machine[] = [];

  /** Writes until the test ends. The writes take most of a core, so only the tests that check them start a writer. */
  function startWriter(): PollingClient {
    const writer = PollingClient.writingNotes(client, [inUrl(address)], 1_000);
    onTestFinished(() => writer.stop());
    return writer;
  }

  async function startKeepalived(machine: Machine): Promise<void> {
    const file = (name: string) => join(machine.host.directory, name);
    await writeFile(file('vrrp.conf'), await machine.daemon.control('virtual-address', 'config'));
    const files = ['-f', file('vrrp.conf'), '-p', file('main.pid'), '-r', file('vrrp.pid')];
    await machine.host.run(keepalived, '--config-test', ...files);
    const log = openSync(file('vrrp.log'), 'a');
    const options = ['--vrrp', '--dont-fork', '--log-console', '--no-syslog', ...files];
    machine.keepalived = machine.host.spawn(keepalived, options, { stdio: ['ignore', log, log] });
    closeSync(log);
  }

  async function stopKeepalived({ keepalived: child }: Machine): Promise<void> {
    child.kill();
    await once(child, 'exit', { signal: AbortSignal.timeout(TIMEOUT_MS) });
  }

  async function holders(): Promise<Machine[]> {
    const shown = await Promise.all(
      machines.map(({ host }) => host.run('ip', 'address', 'show', 'to', address)),
    );
    return machines.filter((_, at) => shown[at] !== '');
  }

  /** Waits until exactly one machine other than `excluded` has the address, and the client reaches it there. */
  function holder(...excluded: Machine[]): Promise<Machine> {
    return eventually('one holder', TIMEOUT_MS, async () => {
      const [only, ...others] = await holders();
      if (!only || others.length > 0 || excluded.includes(only)) throw new Error('not yet');
      const name = await client.run('curl', '-sSg', '--max-time', '2', `${url}/member`);
      if (name !== only.host.name) throw new Error(`the client reaches ${name}`);
      return only;
    });
  }

  async function priority(expected: number, ...of: Machine[]): Promise<void> {
    await eventually(`the priority ${expected}`, TIMEOUT_MS, async () => {
      for (const { host } of of) {
        const log = await readFile(join(host.directory, 'vrrp.log'), 'utf8');
        const change = log.match(/Changing effective priority .*/g)?.at(-1);
        if (!change?.endsWith(` to ${expected}`)) throw new Error(`${host.name}:\n${log}`);
      }
    });
  }

  /** The holder, once all members are ready. Before that, a member can still take the address from it. */
  async function settledHolder(): Promise<Machine> {
    await priority(150, ...machines);
    for (const { daemon } of machines) await readiness(daemon, 200);
    return holder();
  }

  /** The worst case for clients is a holder that is also the leader. */
  async function leadingHolder(): Promise<Machine> {
    const machine = await settledHolder();
    const { daemon } = machine;
    await eventually('the transfer', TIMEOUT_MS, async () => {
      const { code, err } = await daemon.tryControl('cluster', 'transfer-leadership', daemon.name);
      if (code !== 0 && !err.includes('is already the leader')) throw new Error(err);
    });
    return machine;
  }

  const isolate = ({ host }: Machine, rule: string) =>
    host.run(
      'nft',
      `table inet cut { chain in { type filter hook input priority 0; iif eth0 ${rule} drop; }; chain out { type filter hook output priority 0; oif eth0 ${rule} drop; }; }`,
    );
  const reconnect = ({ host }: Machine) => host.run('nft', 'delete table inet cut');
  const fileOf = ({ daemon }: Machine, name: string) => join(daemon.stateDir, name);
  const other = (than: Machine) => machines.find((machine) => machine !== than);

  beforeAll(async () => {
    hosts = await Hosts.create(4);
    client = hosts.host(4);
    if (family === 'IPv6') {
      for (const [at, host] of hosts.all.entries()) {
        // Flushing the interface has also removed the link-local address, from which VRRP sends.
        for (const ip of [ipOf(at + 1), `fe80::${at + 1}`]) {
          await host.run('ip', 'address', 'add', `${ip}/64`, 'dev', 'eth0', 'nodad');
        }
      }
    }
    const env = {
      PATH: `${dirname(keepalived)}:${process.env['PATH']}`,
      MICROCLUSTER_ADDRESS: ':8443',
      MICROCLUSTER_METRICS: ':9464',
      MICROCLUSTER_NETWORK_LATENCY: '200ms',
      MICROCLUSTER_VIRTUAL_ADDRESS: address,
    };
    machines = hosts.all.slice(0, 3).map((host, at) => ({
      host,
      daemon: daemonOn(host, { program: PROGRAM, address: `${inUrl(ipOf(at + 1))}:8443`, env }),
    }));
    const [first, ...joiners] = machines.map(({ daemon }) => daemon);
    await Promise.all(machines.map(({ daemon }) => daemon.start()));
    await first.bootstrap();
    for (const joiner of joiners) await joiner.join(await first.issueToken(joiner.name));
  }, 4 * TIMEOUT_MS);

  afterEach(async ({ task }) => {
    if (task.result?.state !== 'fail') return;
    for (const { host, daemon } of machines) {
      console.log(
        await daemon.log(10),
        await host.run('tail', '-n', '12', `${host.directory}/vrrp.log`),
      );
    }
  });

  afterAll(async () => {
    await Promise.all(machines.map(({ daemon }) => daemon.destroy()));
    await hosts.close();
  });

  it('is reported as missing until keepalived runs', async () => {
    const { daemon } = machines[0];
    expect(await diagnosis(daemon, 'n3 cannot take over the virtual address')).toContain(
      `No member holds the virtual address ${address}`,
    );
    for (const machine of machines) await startKeepalived(machine);
    const { host } = await settledHolder();
    await expect
      .poll(() => daemon.control('status'))
      .toMatch(new RegExp(`^Leader: n\\d\nVirtual address: ${address} on ${host.name}$`, 'm'));
    expect(await daemon.control('doctor')).toContain('Nothing is wrong');
  });

  it('serves the console, with a certificate for the address on every member', async () => {
    const { daemon } = await holder();
    const certificate = join(daemon.stateDir, 'management.crt');
    const page = `https://${inUrl(address)}:8444/`;
    expect(await client.run('curl', '-sSgf', '--cacert', certificate, page)).toContain('<html');
  });

  it('is not the source address of its holder, which still gets the same configuration', async () => {
    const { host, daemon } = await holder();
    expect(await host.run('ip', 'route', 'get', ipOf(101))).not.toContain(address);
    expect(await daemon.control('virtual-address', 'config')).toBe(
      await readFile(join(host.directory, 'vrrp.conf'), 'utf8'),
    );
  });

  it('moves before the first shutdown hook, and leaves no client waiting', async () => {
    const before = await leadingHolder();
    // A TCP keepalive would end even a stream that the member has not closed.
    const stream = client.spawn('curl', ['-sgN', '--no-keepalive', `${url}/stream`]);
    await once(stream.stdout, 'data');
    expect(await startWriter().through('SIGTERM', () => before.daemon.stop())).toMatchObject({
      code: 0,
    });
    await expect.poll(() => stream.exitCode).not.toBeNull();
    const log = await before.daemon.log(100);
    expect(/Addresses at the first shutdown hook: (.*)/.exec(log)[1].split(' ')).not.toContain(
      address,
    );
    expect(log).not.toContain('virtual-address-not-released');
    await holder(before);
    await before.daemon.start();
  });

  it('moves after SIGKILL of the daemon', async () => {
    const before = await leadingHolder();
    await startWriter().through('SIGKILL', () => before.daemon.kill());
    expect(await holder(before)).not.toBe(before);
    await before.daemon.start();
  });

  it('moves while the daemon is frozen', async () => {
    const before = await leadingHolder();
    await startWriter().through('SIGSTOP', async () => before.daemon.signal('SIGSTOP'));
    expect(await holder(before)).not.toBe(before);
    before.daemon.signal('SIGCONT');
  });

  it('moves from a holder that is not ready to a ready member', async () => {
    const before = await settledHolder();
    const file = join(before.daemon.stateDir, 'unready');
    await writeFile(file, '');
    expect(await holder(before)).not.toBe(before);
    await rm(file);
  });

  it('returns after another program has deleted it', async () => {
    const { host } = await settledHolder();
    await host.run('ip', 'address', 'delete', `${address}/${prefix}`, 'dev', 'eth0');
    expect(machines).toContain(await holder());
  });

  it('is taken over while an isolated machine still has it, and has one holder afterwards', async () => {
    const before = await leadingHolder();
    const writer = startWriter();
    await writer.through('partition', async () => void (await isolate(before, '')));
    expect(await holders()).toHaveLength(2);
    await writer.through('end of the partition', async () => {
      await reconnect(before);
      await settledHolder();
    });
  });

  it('keeps a client that reaches both sides of a partition on the side with the quorum', async () => {
    const before = await settledHolder();
    const neighbor = await client.run('ip', '-brief', 'link', 'show', 'eth0');
    const [mac] = /(?:\w\w:){5}\w\w/.exec(neighbor);
    const onlyClient = `type filter hook ingress device eth0 priority 0; ether saddr != ${mac} drop;`;
    const writer = startWriter();
    await writer.through('partition between the members', async () => {
      await before.host.run('nft', `table netdev cut { chain in { ${onlyClient} }; }`);
      await isolate(before, 'meta l4proto 112');
    });
    await writer.continues(300);
    expect(await client.run('curl', '-sSg', `${url}/member`)).not.toBe(before.host.name);
    await before.host.run('nft', 'delete table netdev cut');
    await reconnect(before);
  });

  it('is reported on two members while a firewall drops VRRP, and clients then follow the winner', async () => {
    const before = await settledHolder();
    await isolate(before, 'meta l4proto 112');
    await diagnosis(before.daemon, `More than one member holds the virtual address ${address}`);
    await reconnect(before);
    expect(machines).toContain(await holder());
  });

  it('is removed from a machine whose keepalived was killed, once that restarts', async () => {
    const before = await settledHolder();
    process.kill(-before.keepalived.pid, 'SIGKILL');
    await expect.poll(holders).toHaveLength(2);
    // keepalived does not start while this file names a zombie, and only systemd is sure to reap its killed child.
    await rm(join(before.host.directory, 'vrrp.pid'));
    await startKeepalived(before);
    expect(await holder(before)).not.toBe(before);
  });

  it('does not keep a member from stopping if keepalived does not release it', async () => {
    const before = await settledHolder();
    process.kill(-before.keepalived.pid, 'SIGSTOP');
    expect(await before.daemon.stop()).toMatchObject({ code: 0 });
    expect(await before.daemon.log()).toContain('virtual-address-not-released');
    process.kill(-before.keepalived.pid, 'SIGCONT');
    await before.daemon.start();
  });

  it('is reported if a server does not listen on it', async () => {
    const { daemon, host } = other(await settledHolder());
    const restartAt = async (listenAddress: string): Promise<void> => {
      await daemon.stop();
      daemon.nextEnvironment['HTTP_ADDRESS'] = listenAddress;
      await daemon.start();
    };
    await restartAt(family === 'IPv6' ? '0.0.0.0:3000' : `${host.ip}:3000`);
    expect(await diagnosis(daemon, 'listens on the virtual address')).toContain(
      `server of ${host.name}`,
    );
    await restartAt('');
  });

  it("moves from a holder that fails the application's check, even without a quorum", async () => {
    await settledHolder();
    for (const machine of machines) await isolate(machine, 'tcp dport 8443');
    for (const { daemon } of machines) await readiness(daemon, 503);
    const failing = await holder();
    const file = join(failing.daemon.stateDir, 'unready');
    await writeFile(file, '');
    expect(await holder(failing)).not.toBe(failing);
    await rm(file);
    for (const machine of machines) await reconnect(machine);
  });

  it('moves from a holder whose service is dead while a bad row fails all members, even to a restarted one', async () => {
    const { daemon } = await settledHolder();
    await daemon.control('sql', "INSERT INTO backends VALUES ('typo')");
    await priority(95, ...machines);
    const first = await holder();
    const [second, restarted] = machines.filter((machine) => machine !== first);
    await restarted.daemon.stop();
    await restarted.daemon.start();
    await priority(90, restarted);

    await writeFile(fileOf(first, 'unready'), '');
    expect(await holder(first, restarted)).toBe(second);
    await writeFile(fileOf(second, 'unready'), '');
    expect(await holder(first, second)).toBe(restarted);

    await readiness(restarted.daemon, 503);
    for (const machine of [first, second]) await rm(fileOf(machine, 'unready'));
    await daemon.control('sql', 'DELETE FROM backends');
  });

  it('moves from a holder whose service is dead while another check hangs on all members', async () => {
    await settledHolder();
    for (const machine of machines) await writeFile(fileOf(machine, 'hung'), '');
    await priority(60, ...machines);
    const before = await holder();
    await writeFile(fileOf(before, 'unready'), '');
    expect(await holder(before)).not.toBe(before);
    await rm(fileOf(before, 'unready'));
    for (const machine of machines) await rm(fileOf(machine, 'hung'));
  });

  it('is answered by the last member', async () => {
    const last = other(await settledHolder());
    const dead = machines.filter((machine) => machine !== last);
    await Promise.all(dead.map(({ daemon }) => daemon.kill()));
    await readiness(last.daemon, 503);
    expect(await holder(...dead)).toBe(last);
    expect(await last.daemon.control('status')).toContain(
      `Leader: None that this member can reach\nVirtual address: ${address} on ${last.host.name}\n`,
    );
  });

  it('never becomes the address of a member that has lost its own', async () => {
    const last = await holder();
    await last.daemon.kill();
    await stopKeepalived(last);
    await last.host.run('ip', 'address', 'flush', 'dev', 'eth0', 'scope', 'global');
    const network = `${address}/${family === 'IPv6' ? 64 : 16}`;
    await last.host.run(
      'ip',
      'address',
      'add',
      network,
      'dev',
      'eth0',
      ...(family === 'IPv6' ? ['nodad'] : []),
    );
    await expect(last.daemon.start()).rejects.toThrow('no route');
  });
});
