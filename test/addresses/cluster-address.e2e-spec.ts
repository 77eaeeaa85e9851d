/**
 * The virtual address of a whole cluster, up to the configuration that keepalived gets. Each test continues the previous
 * one. `test/package/dns-setup.alone.e2e-spec.ts` runs keepalived under systemd.
 */
import { execFileSync } from 'node:child_process';
import { rm, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ciTool } from '../support/ci-tool.js';
import type { Daemon } from '../support/daemon.js';
import { canCreateHosts, Hosts, ipIn } from '../support/hosts.js';
import { runFile } from '../support/programs.js';
import { daemonOn, diagnosis, TIMEOUT_MS } from './members.js';

const keepalived = (await ciTool('keepalived')) ?? '';
const [ADDRESS, OTHER] = [ipIn(0, 100), ipIn(0, 101)];

describe.skipIf(!canCreateHosts || !keepalived)(
  "the cluster's virtual address",
  { timeout: 4 * TIMEOUT_MS },
  () => {
    let hosts: Hosts;
    let daemons: Daemon[] = [];
    let [n1, n2, n3, spare] = daemons;

    const set = (address: string) => n1.control('virtual-address', 'set', address, '--yes');
    const fileOf = ({ stateDir }: Daemon) => join(stateDir, 'virtual-address');

    /** The address in keepalived's configuration, or the error of the command. */
    async function configured(daemon: Daemon): Promise<string> {
      const { out, err } = await daemon.tryControl('virtual-address', 'config');
      return /^ +(\S+)\/32$/m.exec(out)?.[1] ?? err;
    }

    async function restart(daemon: Daemon, variables: Record<string, string> = {}): Promise<void> {
      await daemon.stop();
      Object.assign(daemon.nextEnvironment, variables);
      await daemon.start();
    }

    beforeAll(async () => {
      hosts = await Hosts.create(4);
      const env = {
        PATH: `${dirname(keepalived)}:${process.env['PATH']}`,
        MICROCLUSTER_METRICS: ':9464',
      };
      daemons = hosts.all.map((host) => daemonOn(host, { address: `${host.ip}:8443`, env }));
      [n1, n2, n3, spare] = daemons;
      await Promise.all(daemons.map((daemon) => daemon.start()));
      await n1.bootstrap();
      await n2.join(await n1.issueToken('n2'));
    }, 4 * TIMEOUT_MS);

    afterAll(async () => {
      await Promise.all(daemons.map((daemon) => daemon.destroy()));
      await hosts.close();
    });

    it('needs a confirmation, and rejects an address that a member has or could not hold', async () => {
      await hosts.host(2).run('ip', 'address', 'add', `${ipIn(7, 7)}/16`, 'dev', 'eth0');
      await hosts.host(1).run('ip', 'address', 'add', '10.9.0.1/24', 'dev', 'eth0');
      await expect(n1.control('virtual-address', 'set', ADDRESS)).rejects.toThrow('Pass --yes');

      for (const [address, error] of [
        [ipIn(0, 2), "is also a member's own address"],
        [ipIn(7, 7), /On n2: .* is this machine's own address/],
        ['192.0.2.100', /On n1: .* none of the networks/],
        ['10.9.0.100', /On n2: .* none of the networks/],
        [ipIn(255, 255), 'broadcast'],
        [`${ADDRESS}\n}`, /^microctl[^]*The virtual address is "/],
      ] as const) {
        await expect(set(address)).rejects.toThrow(error);
      }

      expect(await configured(n1)).toContain('The cluster has no virtual address');
    });

    it('reaches all members, and one that joins later', async () => {
      expect(await set(` ${ADDRESS} `)).toBe(`The cluster's virtual address is now ${ADDRESS}\n`);
      expect(await n2.file('virtual-address')).toBe(`${ADDRESS}\n`);

      await n3.join(await n1.issueToken('n3'));

      for (const daemon of [n1, n2, n3]) await expect.poll(() => configured(daemon)).toBe(ADDRESS);
    });

    it('reaches a member that was cut off during the change', async () => {
      await diagnosis(n1, 'No member holds');
      const host = hosts.host(3);
      await host.run(
        'nft',
        'table inet cut { chain in { type filter hook input priority 0; iif eth0 drop; }; }',
      );
      await expect.poll(() => set(OTHER)).toContain(OTHER);
      expect(await configured(n3)).toBe(ADDRESS);

      await host.run('nft', 'delete table inet cut');

      await expect.poll(() => configured(n3)).toBe(OTHER);
      await set(ADDRESS);
    });

    it("yields to a machine's own setting, which the doctor reports", async () => {
      await restart(n3, { MICROCLUSTER_VIRTUAL_ADDRESS: OTHER });

      expect(await configured(n3)).toBe(OTHER);
      await diagnosis(
        n1,
        `n3 uses its own virtual address ${OTHER}, and not the cluster's, ${ADDRESS}`,
      );
      await restart(n3, { MICROCLUSTER_VIRTUAL_ADDRESS: '', MICROCLUSTER_VIRTUAL_ROUTER_ID: '7' });
      expect(await configured(n3)).toBe(ADDRESS);
      expect(await diagnosis(n3, 'No member holds')).not.toMatch(
        /its own virtual address|have no effect/,
      );
    });

    it('is not in a backup, and survives a restore', async () => {
      const backup = join(hosts.directory, 'backup.mcb');
      await n1.control('backup', backup);
      const contents = execFileSync('zcat', ['-f', backup]).toString();
      await spare.bootstrap();
      await set(OTHER);

      for (const daemon of [spare, n1]) await daemon.control('restore', '--yes', backup);

      expect((await spare.request('GET', '/core/1.0/virtual-address')).metadata).toEqual({
        address: null,
      });
      expect((await n1.request('GET', '/core/1.0/virtual-address')).metadata).toEqual({
        address: OTHER,
      });
      expect(contents).toContain('core_virtual_address');
      expect(contents).not.toContain(ADDRESS);
      await set(ADDRESS);
      await spare.kill();
    });

    it('is the only thing that root takes from the state directory, and the daemon repairs the file', async () => {
      await n3.stop();
      const secret = join(hosts.directory, 'secret');
      await writeFile(secret, OTHER);
      for (const replace of [
        () => writeFile(fileOf(n3), `${OTHER}\nnotify /tmp/script`),
        () => symlink(secret, fileOf(n3)),
        () => runFile('mkfifo', [fileOf(n3)]),
      ]) {
        await rm(fileOf(n3));
        await replace();
        const error = await configured(n3);
        expect(error).toContain('is not a file with one valid IP address');
        expect(error).not.toContain(OTHER);
      }

      await n3.start();

      await expect.poll(() => configured(n3)).toBe(ADDRESS);
    });

    it('keeps a member without a quorum running, and passes the check of keepalived', async () => {
      await Promise.all([n1, n2, n3].map((daemon) => daemon.kill()));
      n1.nextEnvironment['MICROCLUSTER_READY_TIMEOUT'] = '2s';

      n1.spawn();

      await expect.poll(() => n1.log()).toContain('has not reached a quorum yet');
      expect(
        (await hosts.host(1).request('GET', 'http://127.0.0.1:9464/livez?virtual-address')).status,
      ).toBe(200);
      expect(await configured(n1)).toBe(ADDRESS);
      await Promise.all([n2.start(), n3.start(), n1.ready()]);
    });

    it('leaves a removed member, and all members once it is cleared', async () => {
      await expect.poll(() => n1.control('cluster', 'remove', 'n3', '--yes')).toBeDefined();
      await expect.poll(() => configured(n3)).toContain('has no virtual address');
      expect(await configured(n2)).toBe(ADDRESS);

      await n2.control('virtual-address', 'clear', '--yes');

      for (const daemon of [n1, n2])
        expect(await configured(daemon)).toContain('has no virtual address');
      expect(await n1.control('status')).not.toContain('Virtual address');
    });
  },
);
