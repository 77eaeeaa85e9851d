/**
 * A customer forms the DNS example's cluster in a browser, on three machines with systemd. `apt install` is the only
 * command that changes a machine. Each test continues the previous one.
 */
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import '../console/support/matchers.js';
import { Sandbox } from '../docs/sandbox.js';
import { EXPECTED_SCOPES } from '../management/expected-scopes.js';
import { eventually } from '../support/eventually.js';
import { Hosts, ipIn, type Host } from '../support/hosts.js';
import {
  click,
  createCluster,
  logIn,
  openPage,
  PASSWORD,
  setVirtualAddress,
  startJoin,
} from './dns-browser.js';
import {
  ADDRESS,
  boot,
  browser,
  buildPackage,
  canRun,
  dig,
  installForSetup,
  launchOn,
  powerOff,
  submit,
  visit,
} from './dns-machines.js';
import type { ThrowawayRoot } from './throwaway-root.js';

const TIMEOUT_MS = 900_000;
const WAIT_MS = 120_000;
const PROTECTED = Object.entries(EXPECTED_SCOPES)
  .flatMap(([scope, routes]) => (scope === 'public' ? [] : routes))
  .filter((route) => !route.includes('volumes'));
const WITH_CODE = ['status', 'bootstrap', 'administrator', 'join', 'cancel', 'update'];

interface Machine {
  readonly host: Host;
  readonly root: ThrowawayRoot;
  readonly link: string;
}

describe.runIf(canRun && browser)('the setup of the DNS example', { timeout: TIMEOUT_MS }, () => {
  let project: Sandbox;
  let hosts: Hosts;
  let client: Host;
  let visitor: Host;
  let chromium: Browser;
  let admin: Page;
  let visits = 0;
  const machines: Machine[] = [];

  beforeAll(async () => {
    project = await Sandbox.empty();
    await buildPackage(project);
    hosts = await Hosts.create(5);
    [client, visitor] = [hosts.host(4), hosts.host(5)];
    chromium = await launchOn(client);
  }, TIMEOUT_MS);

  afterEach(async ({ task }) => {
    if (task.result?.state !== 'fail') return;
    for (const { root } of machines)
      console.log(await root.run('journalctl --lines 30 --output cat').catch(String));
    for (const page of chromium.contexts().flatMap((context) => context.pages()))
      console.log(page.url(), await page.locator('body').ariaSnapshot().catch(String));
  });

  afterAll(async () => {
    await chromium?.close();
    for (const { root } of machines) await root[Symbol.asyncDispose]();
    await hosts?.close();
    await project[Symbol.asyncDispose]();
  });

  const open = (url: string) => openPage(chromium, url);

  /** Sends every request that could read or change something, without a credential and with a wrong code. */
  async function expectClosedToVisitors({ host }: Machine): Promise<void> {
    const routes = [...PROTECTED, ...WITH_CODE.map((name) => `POST /core/1.0/setup/${name}`)];
    const body = { code: `wrong-code-${visits++}`, user: 'mallory', password: PASSWORD };
    const requests = routes.flatMap((route) => {
      const [method, path] = route.replaceAll(/\{\w+\}/g, 'x').split(' ');
      const options = ['-sk', '--max-time', '30', '-o', '/dev/null', '-w', '%{http_code} '];
      const data = method === 'GET' ? [] : ['--json', JSON.stringify(body)];
      if (path.endsWith('/setup/update')) data.push('-H', `x-setup-code: ${body.code}`);
      return ['--next', ...options, '-X', method, ...data, `https://${host.ip}:8444${path}`];
    });
    const statuses = (await visitor.run('curl', ...requests.slice(1))).trim().split(' ');
    expect(statuses).toHaveLength(routes.length);
    expect(routes.filter((_, at) => !['401', '409', '429'].includes(statuses[at]))).toEqual([]);
    const state = await visitor.request('GET', `https://${host.ip}:8444/core/1.0/setup`);
    expect(Object.keys(state.metadata)).toEqual(['open']);
  }

  async function issueToken(name: string): Promise<string> {
    await click(admin, 'Add member');
    await admin.getByRole('dialog').getByLabel('Name').fill(name);
    await click(admin, 'Create token');
    await expect(admin.getByRole('dialog')).toShow(`dnsctl init ${name}`);
    return admin.getByRole('figure', { name: 'Join token' }).locator('code').innerText();
  }

  async function expectJoined({ host }: Machine): Promise<void> {
    await expect(admin.getByRole('dialog')).toShow(`${host.name} has joined`);
    await click(admin, 'Close');
  }

  const setAddress = (address: string) => setVirtualAddress(admin, address);

  async function holdersOf(address: string): Promise<Machine[]> {
    const shown = await Promise.all(
      machines.map(({ host }) => host.run('ip', 'address', 'show', 'to', address)),
    );
    return machines.filter((_, at) => shown[at] !== '');
  }

  const expectHolders = (address: string, count: number) =>
    expect.poll(() => holdersOf(address), { timeout: WAIT_MS, interval: 250 }).toHaveLength(count);

  const expectAnswer = () =>
    eventually('the record', WAIT_MS, async () => {
      const options = ['+short', '+tries=1', '+timeout=1'];
      expect(await client.run(dig, `@${ADDRESS}`, ...options, 'nas.home.arpa')).toBe(
        '192.0.2.10\n',
      );
    });

  async function powerOn({ host, root }: Machine): Promise<void> {
    await host.run('ip', 'link', 'set', 'eth0', 'up');
    await root.powerOn();
  }

  it("prints each machine's link and fingerprint when the package is installed", async () => {
    for (const host of hosts.all.slice(0, 3)) {
      const root = await boot(project, host);
      const printed = await installForSetup(root).catch(String);
      const link = new RegExp(`https://${host.ip}:8444/#setup=[\\w-]{24}`).exec(printed)?.[0];
      machines.push({ host, root, link });
      expect(link, printed).toBeDefined();
      const presented = await client.run(
        'sh',
        '-c',
        'openssl s_client -connect "$0" </dev/null 2>/dev/null | openssl x509 -outform der | sha256sum',
        `${host.ip}:8444`,
      );
      expect(printed).toContain(`fingerprint of the certificate: ${presented.slice(0, 64)}`);
      await expectClosedToVisitors(machines.at(-1));
    }
  });

  it('creates the cluster, and logs its administrator in', async () => {
    const [first] = machines;
    admin = await open(first.link);
    await createCluster(admin);
    await expectClosedToVisitors(first);

    await expect(admin.getByRole('region', { name: 'Next steps' })).toShow('2 more members');
    await expectClosedToVisitors(first);
  });

  it('names a firewall as the cause of a failed join, and joins at the next attempt', async () => {
    const machine = machines[1];
    const wrapped = (await issueToken('n2')).replaceAll(/.{60}/g, '$&\r\n  ');
    const page = await open(machine.link);
    for (const [chain, device, cause] of [
      ['output', 'oif', new RegExp(`${ipIn(0, 1)}:8443.*firewall`)],
      ['input', 'iif', /"n1" cannot reach this member.*firewall/],
    ] as const) {
      const rule = `type filter hook ${chain} priority 0; ${device} eth0 tcp dport 8443 drop;`;
      await machine.host.run('nft', `table inet wall { chain rules { ${rule} }; }`);
      await startJoin(page, wrapped);
      await expectClosedToVisitors(machine);
      await expect(page.getByRole('alert')).toShow(cause);
      await machine.host.run('nft', 'delete table inet wall');
    }

    await click(page, 'Join cluster');

    await expect(page.getByRole('main')).toShow('This machine has joined the cluster');
    await expect(page.getByRole('main')).toShow('dnsctl console');
    await logIn(page);
    await expectJoined(machine);
    await expectClosedToVisitors(machine);
    await page.close();
  });

  it("rejects a member's address and one in another network, and sets an unused one", async () => {
    await visit(admin, 'Members');
    for (const [address, error] of [
      [ipIn(0, 2), "a member's own address"],
      ['192.0.2.100', 'none of the networks'],
    ]) {
      await setAddress(address);
      await expect(admin.locator('.field:has([aria-invalid=true])')).toShow(error);
      await click(admin, 'Cancel');
    }

    await setAddress(ADDRESS);

    await expect(admin.getByRole('region', { name: 'Virtual address' })).toShow(/Held by n\d$/);
    await expectHolders(ADDRESS, 1);
  });

  it('joins the third machine through a reload, which adopts the address', async () => {
    const machine = machines[2];
    const page = await open(machine.link);
    await startJoin(page, await issueToken('n3'));
    await page.getByRole('button', { name: 'Cancel' }).waitFor();

    await page.reload();

    await logIn(page);
    await page.close();
    await expectJoined(machine);
    await visit(admin, 'Overview');
    await expect(admin.getByRole('region', { name: 'Cluster status' })).toShow('One more can fail');
    await expect(admin.getByRole('region', { name: 'Next steps' })).not.toShow('more member');
    await eventually('keepalived', WAIT_MS, () =>
      machine.root.run('systemctl is-active dns-virtual-address; dnsctl doctor'),
    );
    await expectClosedToVisitors(machine);
  });

  it('has the operations in its audit log, and the codes in no log', async () => {
    const audit = await machines[0].root.run('dnsctl audit --format csv');
    for (const entry of [
      'cluster.bootstrap,n1',
      'user.add,alice',
      `virtual-address.set,${ADDRESS}`,
      'cluster.join,n2',
      'cluster.join,n3',
    ])
      expect(audit).toMatch(new RegExp(`(setup code|alice).*${entry}.*succeeded`));
    for (const { root, link } of machines) {
      await root.run('grep "Setting up dns" /var/log/apt/term.log');
      const code = link.split('=')[1];
      expect(await root.run('journalctl --all')).not.toContain(code);
      expect(await root.run(`grep -rlF -D skip ${code} /var/log /var/lib/dns || true`)).toBe('');
    }
  });

  it('serves a record at the address after its holder has lost power', async () => {
    await visit(admin, 'Zones');
    await submit(admin, 'Create zone', { Name: 'home.arpa' });
    await visit(admin, 'Records');
    await submit(admin, 'Add record', {
      Zone: 'home.arpa',
      Name: 'nas',
      Type: 'A',
      Values: '192.0.2.10',
    });
    await expectAnswer();
    const [holder] = await holdersOf(ADDRESS);

    await powerOff(holder.root, holder.host);

    await expectAnswer();
    const page = await open(`https://${ADDRESS}/`);
    await eventually('a leader', WAIT_MS, () =>
      client.run('curl', '-sSfk', `https://${ADDRESS}:8444/core/1.0/readyz`),
    );
    await logIn(page);
    await page.getByRole('heading', { name: 'Records', level: 1 }).waitFor();
    await expect(page.getByRole('region', { name: 'Cluster problems' })).toShow(holder.host.name);
    await page.close();
    await powerOn(holder);
  });

  it('has the address after a power cut of all machines, before the quorum returns', async () => {
    await Promise.all(machines.map(({ root, host }) => powerOff(root, host)));

    await powerOn(machines[2]);

    await expectAnswer();
    expect(await holdersOf(ADDRESS)).toEqual([machines[2]]);
    await Promise.all(machines.slice(0, 2).map(powerOn));
  });

  it('changes and clears the address in a console that is open at that address', async () => {
    const other = ipIn(0, 101);
    await eventually('all members', WAIT_MS, () => machines[0].root.run('dnsctl doctor'));
    await admin.close();
    admin = await open(`https://${ADDRESS}:8444/#/members`);
    await logIn(admin);

    await setAddress(other);

    await admin.getByText(`Set the virtual address to ${other}.`).waitFor();
    await expectHolders(ADDRESS, 0);
    await expectHolders(other, 1);
    await admin.goto(`https://${machines[0].host.ip}:8444/#/members`);
    await logIn(admin);
    await click(admin, 'Clear the virtual address');
    await click(admin, 'Clear address');
    await expectHolders(other, 0);
    for (const { root } of machines) expect(await root.run('systemctl --failed --quiet')).toBe('');
  });

  it('returns a removed machine to the setup page, with a new code', async () => {
    const removed = machines[2];
    await setAddress(ADDRESS);
    await expectHolders(ADDRESS, 1);
    await click(admin, 'Remove n3');
    await admin.getByLabel('Type n3 to confirm').fill('n3');
    await click(admin, 'Remove member');
    const page = await open(removed.link);
    await expect(page.getByRole('alert')).toShow("This is not this machine's setup code");
    await eventually('the end of keepalived', WAIT_MS, () =>
      removed.root.run('! systemctl is-active dns-virtual-address'),
    );
    await expectClosedToVisitors(removed);

    await page.getByLabel('Setup code').fill(await removed.root.run('dnsctl console 2> /dev/null'));
    await click(page, 'Continue');
    await admin.reload();
    await startJoin(page, await issueToken('n3'));

    await expectJoined(removed);
    await eventually('the record', WAIT_MS, async () => {
      expect(await client.run(dig, `@${removed.host.ip}`, '+short', 'nas.home.arpa')).toBe(
        '192.0.2.10\n',
      );
    });
  });
});
