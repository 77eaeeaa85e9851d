/** Follows the README of `examples/dns` on two machines and a witness with systemd. Each test continues the previous one. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { blocksBelow } from '../docs/document.js';
import { Sandbox } from '../docs/sandbox.js';
import { eventually } from '../support/eventually.js';
import { Hosts, ipIn, type Host } from '../support/hosts.js';
import { PollingClient } from '../support/polling-client.js';
import {
  ADDRESS,
  addUser,
  boot,
  buildPackage,
  canRun,
  DEB,
  dig,
  install,
  lintian,
  powerOff as cutPower,
  runIn,
  section,
  upgrade,
} from './dns-machines.js';
import type { ThrowawayRoot } from './throwaway-root.js';

const WEBHOOK = `http://${ipIn(0, 4)}:8080`;
const TIMEOUT_MS = 900_000;
const WAIT_MS = 120_000;
const POLL = { timeout: WAIT_MS, interval: 500 };

const [addRecord] = await section('## Use');

/** A block of the manual's rebuild procedure, for this package. */
const rebuildStep = async (index: number) =>
  (await blocksBelow('docs/operate/rebuild.md', '## In a shell'))[index].text
    .replaceAll('notes', 'dns')
    .replaceAll('sudo ', '')
    .replace('n1:8443', `${ipIn(0, 1)}:8443`)
    .replace('last.mcb', '/mnt/last.mcb');

const timer = (name: string) =>
  `printf '[Timer]\\nOnActiveSec=1y\\nUnit=dns-dnsmasq-reload.service\\n[Install]\\nWantedBy=timers.target\\n' > system/usr/lib/systemd/system/${name}.timer`;
/** 1.1.1 has the same system files. 1.2.0 changes a conffile and adds a timer, which 1.3.0 renames. */
const LATER_RELEASES = `
  npm pkg set version=1.1.1; ${DEB} --no-check
  npm pkg set version=1.2.0; ${timer('old')}; echo '# A new default' >> system/etc/dns/dnsmasq.conf; ${DEB} --no-build --no-check
  npm pkg set version=1.3.0; ${timer('new')}; rm system/usr/lib/systemd/system/old.timer; ${DEB} --no-build --no-check`;

describe.runIf(canRun)('the DNS example', { timeout: TIMEOUT_MS }, () => {
  let project: Sandbox;
  let hosts: Hosts;
  let client: Host;
  let queries: PollingClient;
  let token: string;
  const machines: ThrowawayRoot[] = [];
  const serving = () => machines.slice(0, 2);
  const hostOf = (machine: ThrowawayRoot) => hosts.host(machines.indexOf(machine) + 1);
  const other = (than: ThrowawayRoot) => serving().find((machine) => machine !== than);
  const propertyOf = async (machine: ThrowawayRoot, unit: string, property: string) =>
    (await machine.run(`systemctl show --value --property ${property} ${unit}`)).trim();

  const inProject = (script: string) => runIn(project, script);

  async function api(method: string, path: string, body = {}) {
    const options = ['-sSk', '--fail-with-body', '--max-time', '30', '--oauth2-bearer', token];
    const data = method === 'PUT' ? ['--json', JSON.stringify(body)] : [];
    const url = `https://${ADDRESS}/zones/home.arpa/${path}`;
    return JSON.parse(await client.run('curl', ...options, '-X', method, ...data, url));
  }

  const setRecord = (name: string, address: string) =>
    eventually('a write', WAIT_MS, () => api('PUT', `records/${name}/A`, { values: [address] }));

  /** Compares the answers of `dig` with the table, for every name that the tests use. */
  async function expectAnswers(server = ADDRESS, source = machines[2]): Promise<void> {
    const names = ['nas', 'fault', 'later', ...Array.from({ length: 100 }, (_, at) => `host${at}`)];
    const questions = names.map((name) => `${name}.home.arpa`);
    const sql = `SELECT name || '.home.arpa.=' || value FROM record_sets, json_each(\\"values\\")`;
    await eventually('the stored answers', WAIT_MS, async () => {
      const stored = (await source.run(`dnsctl sql "${sql}"`)).match(/\w+\.home\.arpa\.=[\d.]+/g);
      const options = [`@${server}`, '+noall', '+answer', '+tries=1', '+timeout=1'];
      await client.run(dig, ...options, 'nas.home.arpa');
      const answers = await client.run(dig, ...options, ...questions);
      const served = answers
        .trim()
        .replaceAll(/\s+60\s+IN\s+A\s+/g, '=')
        .split('\n');
      expect(served.toSorted()).toEqual(stored.toSorted());
    });
  }

  /** Waits until the doctor finds no problem and both machines have their full priority. */
  function holder(): Promise<ThrowawayRoot> {
    return eventually('one holder', WAIT_MS, async () => {
      for (const machine of serving()) {
        await machine.run(
          "journalctl --unit dns-virtual-address | grep 'effective priority' | tail -1 | grep 'to 150'",
        );
      }
      const status = await machines[2].run('dnsctl doctor; dnsctl status');
      const machine = machines[Number(/^Virtual address: .* on n(\d)$/m.exec(status)?.[1]) - 1];
      await machine.run(`ip address | grep -F ${ADDRESS}/32`);
      return machine;
    });
  }

  const powerOff = (machine: ThrowawayRoot) => cutPower(machine, hostOf(machine));

  async function powerOn(machine: ThrowawayRoot): Promise<void> {
    await hostOf(machine).run('ip', 'link', 'set', 'eth0', 'up');
    await machine.powerOn();
  }

  /** @param variables further lines of the environment file, on all machines */
  async function installMachines(variables = ''): Promise<void> {
    for (const host of hosts.all.slice(0, 3)) {
      const added = variables + (host.name === 'n3' ? 'MICROCLUSTER_WITNESS=1' : '');
      const machine = await boot(project, host);
      machines.push(machine);
      await install(machine, '1.1.0', added);
    }
  }

  const webhook = async (path: string) =>
    JSON.parse(await client.run('curl', '-sSf', '--max-time', '10', `${WEBHOOK}/${path}`));

  beforeAll(async () => {
    project = await Sandbox.empty();
    await buildPackage(project);
  }, TIMEOUT_MS);

  beforeAll(async () => {
    await inProject(`
        cp -a system original-system
        ${LATER_RELEASES}
        rm -r system; mv original-system system; npm pkg set version=1.1.0
        echo DNS_WEBHOOK_URL=${WEBHOOK}/zones >> dns.env`);
    hosts = await Hosts.create(4);
    client = hosts.host(4);
    client.spawn(process.execPath, [join(import.meta.dirname, 'zone-webhook.mjs'), client.ip]);
  }, TIMEOUT_MS);

  afterEach(async ({ task }) => {
    if (task.result?.state !== 'fail') return;
    for (const machine of machines)
      console.log(await machine.run('journalctl --lines 30 --output cat').catch(String));
  });

  afterAll(async () => {
    for (const machine of machines) await machine[Symbol.asyncDispose]();
    await hosts?.close();
    await project[Symbol.asyncDispose]();
  });

  it('passes its own tests and checks', async () => {
    expect(await inProject('npx tsc; npm run migration:check; npm test')).toMatch(
      /Tests\s+\d+ passed/,
    );
  });

  it('is reproducible, has conffiles, and gets no errors or warnings from lintian', async () => {
    const output = await inProject(`
        umask 077; touch system/etc/dns/*; ${DEB} --out again &> /dev/null; cmp again/*.deb dns_1.1.0_*.deb
        umask 022; dpkg-deb --raw-extract again/*.deb unpacked
        rm unpacked/usr/lib/dns/*/libexec/node; sed -i '/libexec.node$/d' unpacked/DEBIAN/md5sums
        SOURCE_DATE_EPOCH=1700000000 dpkg-deb --root-owner-group -Zgzip -z1 --build unpacked checked.deb > /dev/null
        "${lintian}" --allow-root --fail-on error,warning checked.deb
        cat unpacked/DEBIAN/conffiles`);
    expect(output).toBe('/etc/dns/dns.env\n/etc/dns/dnsmasq.conf\n');
  });

  it('serves a record after the commands of its README', async () => {
    await installMachines();
    await holder();
    const output = await machines[0].run(`${addUser}${addRecord}echo; echo $token`);
    expect(output).toContain('{"served":true,"applied":["n1","n2"]');
    token = output.trim().split('\n').at(-1);
    expect(await client.run(dig, `@${ADDRESS}`, '+short', 'nas.home.arpa')).toBe('192.0.2.10\n');
    queries = PollingClient.resolving(client, ADDRESS, 'nas.home.arpa');
  });

  it('runs neither dnsmasq nor keepalived on the witness', async () => {
    expect(
      await machines[2].run('systemctl is-active dns-dnsmasq dns-virtual-address || true'),
    ).toBe('inactive\ninactive\n');
    expect(await machines[2].run('systemctl --failed --quiet')).toBe('');
  });

  it('lets both programs only bind low ports, and keeps dnsmasq out of the state directory', async () => {
    const [machine] = machines;
    for (const unit of ['dns', 'dns-dnsmasq']) {
      const status = await machine.run(
        `cat /proc/${await propertyOf(machine, unit, 'MainPID')}/status`,
      );
      expect(status).toMatch(/^Uid:\s[1-9].*^CapBnd:\s0+400$/ms);
    }
    const pid = await propertyOf(machine, 'dns-dnsmasq', 'MainPID');
    const asDnsmasq = `setpriv --reuid $(ps -o uid= ${pid}) --regid $(ps -o gid= ${pid}) --clear-groups`;
    for (const command of [
      'ls /var/lib/dns',
      'dnsctl status',
      'touch /var/lib/dns-dnsmasq/reload',
    ]) {
      await expect(machine.run(`${asDnsmasq} ${command}`)).rejects.toThrow(
        /permission (is )?denied/i,
      );
    }
  });

  it('serves a burst of 100 changes', async () => {
    await queries.through('100 changes', async () => {
      for (let at = 0; at < 100; at++) await setRecord(`host${at}`, `192.0.2.${at}`);
      await expectAnswers();
    });
    for (const machine of serving()) await expectAnswers(hostOf(machine).ip);
    expect(await api('GET', 'records')).toHaveLength(101);
  });

  it("serves while the holder's daemon is killed", async () => {
    const before = await holder();
    await queries.through('SIGKILL of the daemon', async () => {
      await before.run('systemctl kill --signal KILL dns');
      await setRecord('fault', '192.0.2.201');
      await expectAnswers();
      expect(machines).toContain(await holder());
    });
  });

  it('serves while the holder has no power, which catches up afterwards', async () => {
    const before = await holder();
    await queries.through('power loss of the holder', async () => {
      await powerOff(before);
      await setRecord('fault', '192.0.2.202');
      await expectAnswers();
      await powerOn(before);
      expect(await holder()).toBe(other(before));
    });
    await expectAnswers(hostOf(before).ip);
  });

  it('moves the address from a holder whose dnsmasq is stopped, and the doctor says so', async () => {
    const before = await holder();
    await queries.through('stopped dnsmasq', () => before.run('systemctl stop dns-dnsmasq'));
    await other(before).run(`ip address | grep -F ${ADDRESS}/32`);
    await expectAnswers();
    expect(await before.run('dnsctl doctor || true')).toContain('dnsmasq does not answer');
    await before.run('systemctl start dns-dnsmasq');
  });

  it('upgrades the daemon on one machine at a time, without restarting dnsmasq', async () => {
    const first = await holder();
    const pids = () => Promise.all(serving().map((it) => propertyOf(it, 'dns-dnsmasq', 'MainPID')));
    const before = await pids();
    await queries.through('rolling upgrade', async () => {
      for (const machine of [machines[2], first, other(first)]) await upgrade(machine, '1.1.1');
      await holder();
    });
    expect(await pids()).toEqual(before);
    expect(await first.run('dnsctl --version')).toBe('1.1.1\n');
    await setRecord('fault', '192.0.2.203');
    await expectAnswers();
  });

  it('serves the records of a restored backup', async () => {
    await holder();
    await machines[0].run('dnsctl backup /tmp/before.mcb');
    await setRecord('later', '192.0.2.204');
    await api('DELETE', 'records/host0/A?wait=true');
    await expectAnswers();
    await queries.through('restore', async () => {
      await machines[0].run('dnsctl restore --yes /tmp/before.mcb');
      await expectAnswers();
    });
    expect(
      await client.run(dig, `@${ADDRESS}`, '+short', 'later.home.arpa', 'host0.home.arpa'),
    ).toBe('192.0.2.0\n');
  });

  it('serves after a power cycle of all machines, even before the quorum returns', async () => {
    await holder();
    await queries.through('power cycle', async () => {
      await Promise.all(machines.map(powerOff));
      await powerOn(machines[0]);
    });
    const problems = await machines[0].run('dnsctl doctor || true; journalctl --unit dns');
    expect(problems).toMatch(/\bdnsctl \S/);
    expect(problems).not.toContain('microctl');
    await Promise.all(machines.slice(1).map(powerOn));
    await setRecord('fault', '192.0.2.205');
    await expectAnswers();
  });

  async function rebuildAsInManual(): Promise<void> {
    await installMachines(await rebuildStep(0));
    await machines[0].run(await rebuildStep(1));
    await expect
      .poll(async () => (await machines[0].run('dnsctl cluster list')).match(/ONLINE/g), POLL)
      .toHaveLength(3);
    await machines[0].run(await rebuildStep(2));
  }

  /** Restores only after the empty cluster has found the webhook's zones. */
  async function rebuildWithRunningApplication(): Promise<void> {
    const { length: earlier } = await webhook('requests');
    await installMachines();
    await expect
      .poll(async () => (await webhook('requests')).slice(earlier), POLL)
      .toContain('GET /zones');
    await machines[0].run('dnsctl waitready; dnsctl restore --yes /mnt/last.mcb');
  }

  it.each([
    ['after the application has started', rebuildWithRunningApplication],
    ['as the manual says', rebuildAsInManual],
  ])(
    'is restored on three new machines %s, and deletes no zone of the backup',
    async (_, rebuild) => {
      await holder();
      const records = await api('GET', 'records');
      const backup = await machines[0].run(
        'dnsctl backup /tmp/dns.mcb > /dev/null; base64 /tmp/dns.mcb',
      );
      await writeFile(join(project.directory, 'last.mcb'), backup, 'base64');
      await api('PUT', '../later.internal');
      await expect.poll(() => webhook('zones'), POLL).toHaveLength(2);

      await Promise.all(machines.map(powerOff));
      for (const machine of machines.splice(0)) await machine[Symbol.asyncDispose]();
      for (const host of hosts.all) await host.run('ip', 'link', 'set', 'eth0', 'up');
      await rebuild();

      await holder();
      for (const machine of serving()) await expectAnswers(hostOf(machine).ip);
      await expectAnswers();
      expect(await machines[0].run('dnsctl users list')).not.toContain('alice');
      token = (
        await machines[0].run('dnsctl api-tokens create test --scopes admin 2> /dev/null')
      ).trim();
      expect(await api('GET', 'records')).toEqual(records);
      await expect.poll(() => webhook('zones'), POLL).toEqual([{ name: 'home.arpa' }]);
      expect(await webhook('requests')).not.toContain('DELETE /zones/home.arpa');
    },
  );

  it('stops answering on a machine that was removed while it had no power, until it joins again', async () => {
    const [remaining, removed] = machines;
    const { ip } = hostOf(removed);
    await holder();
    await powerOff(removed);
    await setRecord('fault', '192.0.2.206');
    await remaining.run(
      'dnsctl cluster remove n2 --force --yes; dnsctl certificates renew --cluster',
    );

    await powerOn(removed);
    await eventually('the cleanup', WAIT_MS, () =>
      removed.run('test ! -e /var/lib/dns-dnsmasq/records.conf'),
    );
    await expect
      .poll(() => client.run('sh', '-c', '"$@" || true', 'sh', dig, `@${ip}`, 'nas.home.arpa'), {
        timeout: WAIT_MS,
      })
      .toContain('connection refused');
    expect(await removed.run('systemctl --failed --quiet')).toBe('');
    await expectAnswers();

    await remaining.run('dnsctl formation admit n2');
    await expectAnswers(ip);
  });

  it("restarts its units if a release changes the system files, keeps the operator's settings, and follows renamed units", async () => {
    const machine = machines[1];
    await holder();
    const before = await propertyOf(machine, 'dns-dnsmasq', 'MainPID');
    const states =
      'systemctl is-active old.timer new.timer || true; ls /etc/systemd/system/timers.target.wants';
    await machine.run('echo log-async >> /etc/dns/dnsmasq.conf');

    await upgrade(machine, '1.2.0');
    expect(await propertyOf(machine, 'dns-dnsmasq', 'MainPID')).not.toMatch(
      new RegExp(`^(0|${before})$`),
    );
    expect(await machine.run('tail -1 /etc/dns/dnsmasq.conf')).toBe('log-async\n');
    expect(await machine.run(states)).toBe('active\ninactive\nold.timer\n');

    await machine.run('systemctl disable --now dns-dnsmasq dns-dnsmasq-reload.path');
    await machine.run('dpkg --force-confold --install /mnt/dns_1.3.0_*.deb');
    expect(await machine.run(states)).toBe('inactive\nactive\nnew.timer\n');
    expect(
      await machine.run(
        'systemctl is-enabled dns-dnsmasq || systemctl is-active dns-dnsmasq || true',
      ),
    ).toBe('disabled\ninactive\n');
  });

  it('stops its units with a removal, starts them with a reinstallation, and leaves only the data after a purge', async () => {
    const [machine] = machines;
    const states = 'systemctl is-active dns dns-dnsmasq dns-dnsmasq-reload.path || true';

    await machine.run('dpkg --remove dns');
    expect(await machine.run(states)).toBe('inactive\n'.repeat(3));

    await upgrade(machine, '1.1.1');
    expect(await machine.run(states)).toBe('active\n'.repeat(3));

    await machine.run('dpkg --purge dns');
    const left =
      "find /etc/dns /etc/systemd /var/lib/misc /var/lib/systemd /var/lib/dns* -maxdepth 3 -path '*dns*' ! -path '/var/lib/dns/*'";
    expect(await machine.run(left)).toBe('/etc/dns\n/etc/dns/secret\n/var/lib/dns\n');
  });
});
