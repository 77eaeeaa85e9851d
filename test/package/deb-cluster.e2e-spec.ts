/** Follows the deployment guide with the Debian package, on three machines with systemd. Each test continues the previous one. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { blocksBelow } from '../docs/document.js';
import { ciTool } from '../support/ci-tool.js';
import { eventually } from '../support/eventually.js';
import { canCreateHosts, Hosts, ipIn } from '../support/hosts.js';
import { PollingClient } from '../support/polling-client.js';
import { GeneratedProject, secondRelease } from './generated-project.js';
import { canBootRoot, OFFLINE_APT, ThrowawayRoot } from './throwaway-root.js';

const hasDpkg = spawnSync('dpkg-shlibdeps', ['--version']).status === 0;
const [systemctl, keepalived] = [await ciTool('systemctl'), await ciTool('keepalived')];
const unpacked = (program: string) => join(program, '../../root');
const VIRTUAL_ADDRESS = ipIn(0, 100);
const TIMEOUT_MS = 600_000;
const DEB = 'npm run deb -- --compression none --out .';
/** Another use of keepalived, with Debian's own unit. It has the router ID that the cluster derives. */
const OPERATORS_KEEPALIVED = `
  echo 'vrrp_instance other {
    interface eth0
    virtual_router_id 100
    virtual_ipaddress {
      ${ipIn(9, 100)}/32
    }
  }' > /etc/keepalived/keepalived.conf
  systemctl daemon-reload
  systemctl start keepalived`;

const section = (heading: string) => blocksBelow('docs/operate/deploy.md', heading);
const [install] = await section('## Install the package');
const [enableAddress] = await blocksBelow(
  'docs/operate/client-address.md',
  '### Set it on one machine',
);
const [dryRun, upgrade] = await section('### Upgrade');
const [rollBack] = await section('### Roll back');

/** Runs a block of the guide in the project's folder. */
const follow = (machine: ThrowawayRoot, { text }: { text: string }) =>
  machine.run(`cd /mnt\n${text.replaceAll('sudo ', '').replaceAll('_amd64', '_*')}`);
const notesOn = async (machine: ThrowawayRoot) =>
  JSON.parse(await machine.run('curl --fail --silent --max-time 60 http://127.0.0.1:3000/notes'));

describe.runIf(hasDpkg && canCreateHosts && canBootRoot && systemctl && keepalived)(
  'a cluster of Debian packages',
  { timeout: TIMEOUT_MS },
  () => {
    let project: GeneratedProject;
    let hosts: Hosts;
    const machines: ThrowawayRoot[] = [];
    /** One client tries all members in turn, and the other knows only the virtual address. */
    let direct: PollingClient, virtual: PollingClient;

    /** Waits until the doctor finds no problem, and returns the machine that has the virtual address. */
    function holder(): Promise<ThrowawayRoot> {
      return eventually('one holder', TIMEOUT_MS / 4, async () => {
        const status = await machines[0].run('notesctl doctor; notesctl status');
        const machine = machines[Number(/^Virtual address: .* on n(\d)$/m.exec(status)?.[1]) - 1];
        await machine.run(`ip address | grep -F ${VIRTUAL_ADDRESS}/32`);
        return machine;
      });
    }

    /** Checks that writes continue, and that every member lists all of them in the form of its release. */
    async function expectServing(upgraded: readonly ThrowawayRoot[]): Promise<void> {
      await Promise.all([direct.continues(), virtual.continues()]);
      const acknowledged = [...direct.successes, ...virtual.successes].map(({ value }) => value);
      for (const machine of machines) {
        const notes = await notesOn(machine);
        const stored = new Set(notes.map(({ text }) => text));
        expect(acknowledged.filter((value) => !stored.has(value))).toEqual([]);
        expect(notes[0].pinned).toBe(upgraded.includes(machine) ? false : undefined);
      }
    }

    beforeAll(async () => {
      project = await GeneratedProject.installed();
      const { code, output } = await project.run(
        [
          'npm pkg set author="Ops <ops@example.com>"',
          DEB,
          await secondRelease(),
          DEB,
          'node dist/cli.js secret generate secret',
          `tar -cf keepalived.tar -C '${unpacked(keepalived)}' .`,
        ].join('\n'),
      );
      if (code !== 0) throw new Error(output);
      const [, environment] = await section('## Configure the cluster');
      await project.write('notes.env', environment.text);

      hosts = await Hosts.create(4);
      for (const host of hosts.all.slice(0, 3)) {
        const machine = await ThrowawayRoot.boot(project.path, host, unpacked(systemctl));
        machines.push(machine);
        await machine.run(`${OFFLINE_APT}; rm -f /usr/sbin/keepalived`);
        await follow(machine, install);
      }
      for (const machine of machines) await machine.run('notesctl waitready --timeout 1m');
      direct = PollingClient.writingNotes(hosts.host(4), ['n1', 'n2', 'n3'], 5_000);
      virtual = PollingClient.writingNotes(hosts.host(4), [VIRTUAL_ADDRESS], 1_000);
    }, TIMEOUT_MS);

    afterEach(async ({ task }) => {
      if (task.result?.state !== 'fail') return;
      for (const machine of machines)
        console.log(await machine.run('journalctl --lines 25 --output cat'));
    });

    afterAll(async () => {
      for (const machine of machines) await machine[Symbol.asyncDispose]();
      await hosts?.close();
      await project[Symbol.asyncDispose]();
    });

    it('runs no keepalived without a virtual address', async () => {
      expect(await machines[0].run('systemctl show notes-virtual-address')).toMatch(
        /^Result=exec-condition$|^ActiveState=inactive$/m,
      );
      expect(await machines[0].run('systemctl --failed --quiet')).toBe('');
    });

    it("names the package's command line in the console, and has no setup link", async () => {
      const page = await machines[0].run(`
        echo MICROCLUSTER_MANAGEMENT_ADDRESS=http://127.0.0.1:8444 >> /etc/notes/notes.env
        systemctl restart notes
        curl --fail --silent http://127.0.0.1:8444/`);
      expect(page).toContain('name="command-name" content="notesctl"');
      await expect(machines[0].run('notesctl console --setup')).rejects.toThrow('no setup page');
    });

    it("collects a complete support archive inside the service's sandbox", async () => {
      const index = await machines[0].run(`
        token=$(notesctl api-tokens create support --scopes daemon 2> /dev/null)
        curl --fail --silent --oauth2-bearer "$token" http://127.0.0.1:8444/core/1.0/support-archive |
          tar -xzO support/index.json`);
      expect(JSON.parse(index)).toMatchObject({ collected_on: 'n1', missing: [] });
    });

    it("stores backups in the guide's directory", async () => {
      await machines[0].run(`
        echo MICROCLUSTER_BACKUP_DIRECTORY=/srv/backups/notes >> /etc/notes/notes.env
        systemctl restart notes`);
      const list = () => machines[0].run('ls /srv/backups/notes');
      await expect.poll(list, { timeout: TIMEOUT_MS / 4 }).toMatch(/^backup-.*\.mcb$/m);
    });

    it('says that keepalived is missing, and serves without it', async () => {
      const text = enableAddress.text.replace('192.0.2.100', VIRTUAL_ADDRESS);
      for (const machine of machines) await follow(machine, { text });
      expect(await machines[0].run("journalctl --unit '*-virtual-address*'")).toContain(
        'install it, for example with: apt-get install keepalived',
      );
      expect(await machines[0].run('notesctl doctor || true')).toContain('No member holds');
      await direct.continues();
    });

    it("holds the address once keepalived is installed, beside the operator's own", async () => {
      for (const machine of machines) {
        await machine.run('tar -xf /mnt/keepalived.tar -C / --keep-directory-symlink');
        await machine.run(OPERATORS_KEEPALIVED);
      }
      expect(machines).toContain(await holder());
      await expectServing([]);
    });

    it("gives the daemon no capabilities, and keepalived none of the daemon's environment", async () => {
      const of = (unit: string, file: string) =>
        machines[0].run(`cat /proc/$(systemctl show --value -p MainPID ${unit})/${file}`);
      expect(await of('notes', 'status')).toMatch(/^CapBnd:\s0+$/m);
      expect(await of('notes-virtual-address', 'environ')).toMatch(/^PATH=[^\0]*\0$/);
    });

    it('serves at the address while its holder is killed', async () => {
      const before = await holder();
      await virtual.through('SIGKILL', () => before.run('systemctl kill --signal KILL notes'));
      expect(machines).toContain(await holder());
      await expectServing([]);
    });

    it('serves at the address while its holder is cut off', async () => {
      const before = await holder();
      const drop = (hook: string) =>
        `chain ${hook} { type filter hook ${hook} priority 0; meta ${hook[0]}if eth0 drop; };`;
      await virtual.through('partition', () =>
        before.run(`nft 'table inet cut { ${drop('input')} ${drop('output')} }'`),
      );
      await before.run('nft delete table inet cut');
      expect(machines).toContain(await holder());
      await expectServing([]);
    });

    it('passes its dry run, which changes nothing', async () => {
      expect(await follow(machines[0], dryRun)).toContain(
        'The pending migrations can be applied: 2',
      );
      expect(await machines[0].run('notesctl sql .schema')).not.toContain('pinned');
      await expectServing([]);
    });

    it('fails its dry run if the migration fails on the real database', async () => {
      await machines[0].run('notesctl sql "ALTER TABLE notes ADD COLUMN pinned"');
      await expect(follow(machines[0], dryRun)).rejects.toThrow('duplicate column name: pinned');
      await machines[0].run('notesctl sql "ALTER TABLE notes DROP COLUMN pinned"');
    });

    it("dry-runs as the service's user, and says if that user cannot read the package", async () => {
      await expect(
        machines[0].run('chmod 0700 /opt/notes-next; /opt/notes-next/usr/share/notes/dry-run'),
      ).rejects.toThrow('Error: _notes cannot run');
    });

    it('serves on each member as soon as it is installed, beginning with the leader', async () => {
      const status = await machines[0].run('notesctl status');
      const leader = machines[Number(/^Leader: n(\d)$/m.exec(status)?.[1]) - 1];
      const upgraded: ThrowawayRoot[] = [];
      for (const machine of new Set([leader, ...machines])) {
        expect(await virtual.through('upgrade', () => follow(machine, upgrade))).toContain(
          'Setting up notes (0.2.0)',
        );
        upgraded.push(machine);
        await expectServing(upgraded);
      }
      expect(await machines[0].run('notesctl status')).toContain('Rollback: Possible to 0.1.0\n');
    });

    it('can be downgraded on one member', async () => {
      expect(await follow(machines[0], rollBack)).toContain('Setting up notes (0.1.0)');
      await expectServing(machines.slice(1));
    });

    it('says that the dry run needs the running service', async () => {
      await machines[0].run('systemctl stop notes');
      await expect(follow(machines[0], dryRun)).rejects.toThrow('Run: systemctl start notes');
    });

    it("stops its own keepalived with the package, and has never disturbed the operator's", async () => {
      const shown = [];
      for (const machine of machines) {
        await machine.run('dpkg --remove notes');
        await expect
          .poll(() => machine.run('systemctl is-active notes-virtual-address || true'))
          .toBe('inactive\n');
        shown.push(await machine.run('systemctl is-active keepalived; ip address'));
      }
      expect(shown.join()).not.toContain(VIRTUAL_ADDRESS);
      expect(shown.filter((text) => text.includes(ipIn(9, 100)))).toHaveLength(1);
    });
  },
);
