/**
 * A vendor installs the DNS example once, and ships copies of that disk. A customer then makes the usual mistakes, and
 * needs a shell only to read the codes. Each test continues the previous one.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import '../console/support/matchers.js';
import { Sandbox } from '../docs/sandbox.js';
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
const HOST_NAME = 'appliance';
const KEYS = 'cd /var/lib/dns; find . -name "*.key" -exec sha256sum {} + | cut -c -64';

interface Machine {
  readonly host: Host;
  readonly root: ThrowawayRoot;
  readonly link: string;
}

describe.runIf(canRun && browser)('copies of a disk image', { timeout: TIMEOUT_MS }, () => {
  let project: Sandbox;
  let hosts: Hosts;
  let client: Host;
  let chromium: Browser;
  let admin: Page;
  let image: ThrowawayRoot;
  let imageCode: string;
  let imageKeys: string[];
  const machines: Machine[] = [];

  const open = (url: string) => openPage(chromium, url);
  const keysOf = async (root: ThrowawayRoot) => (await root.run(KEYS)).trim().split('\n');
  const linkOf = (root: ThrowawayRoot) =>
    eventually('the setup link', WAIT_MS, async () =>
      (await root.run('dnsctl console 2> /dev/null')).trim(),
    );

  beforeAll(async () => {
    project = await Sandbox.empty();
    await buildPackage(project);
    hosts = await Hosts.create(6);
    for (const host of hosts.all) await host.run('hostname', HOST_NAME);
    client = hosts.host(6);
    chromium = await launchOn(client);
    image = await boot(project, hosts.host(5));
    imageCode = /#setup=([\w-]+)/.exec(await installForSetup(image))[1];
    imageKeys = await keysOf(image);
    for (const file of ['server.key', 'server.crt'])
      await writeFile(join(hosts.directory, file), await image.run(`cat /var/lib/dns/${file}`));
    await powerOff(image, hosts.host(5));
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
    for (const root of [...machines.map((it) => it.root), image])
      await root?.[Symbol.asyncDispose]();
    await hosts?.close();
    await project[Symbol.asyncDispose]();
  });

  async function bootCopy(): Promise<Machine> {
    const host = hosts.host(machines.length + 1);
    const machine = { host, root: await image.bootCopy(project.directory, host), link: '' };
    machines.push(machine);
    machine.link = await linkOf(machine.root);
    return machine;
  }

  async function expectOwnSecrets({ host, root }: Machine): Promise<void> {
    expect((await keysOf(root)).filter((key) => imageKeys.includes(key))).toEqual([]);
    const url = `https://${host.ip}:8444/core/1.0/setup/status`;
    expect([401, 409]).toContain((await client.request('POST', url, { code: imageCode })).status);
  }

  /** Creates the token of the open dialog, and uses it on a setup page. */
  async function joinFrom(page: Page): Promise<void> {
    const dialog = admin.getByRole('dialog');
    const name = await dialog.getByLabel('Name').inputValue();
    await click(admin, 'Create token');
    const token = admin.getByRole('figure', { name: 'Join token' }).locator('code');
    await startJoin(page, await token.innerText(), name);
    await expect(dialog).toShow(`${name} has joined`);
    await click(admin, 'Close');
    await page.close();
  }

  async function enterMemberName(name: string): Promise<void> {
    await visit(admin, 'Members');
    await click(admin, 'Add member');
    await admin.getByRole('dialog').getByLabel('Name').fill(name);
  }

  async function expectNoWarning(): Promise<void> {
    await visit(admin, 'Overview');
    await expect(admin.getByRole('region', { name: 'Cluster status' })).toShow('One more can fail');
    await eventually('the doctor', WAIT_MS, () => machines[0].root.run('dnsctl doctor'));
    await visit(admin, 'Records');
    await admin.getByRole('heading', { name: 'Records', level: 1 }).waitFor();
    await expect(admin.getByRole('region', { name: 'Cluster problems' })).not.toBeVisible();
  }

  const expectAnswer = (server: string) =>
    eventually('the record', WAIT_MS, async () => {
      const options = ['+short', '+tries=1', '+timeout=1', 'nas.home.arpa'];
      expect(await client.run(dig, `@${server}`, ...options)).toBe('192.0.2.10\n');
    });

  it('have their own keys and codes, which a restart keeps', async () => {
    for (let count = 0; count < 3; count++) await expectOwnSecrets(await bootCopy());
    const [{ root, link }] = machines;
    const keys = await keysOf(root);

    await root.powerOff();
    await root.powerOn();

    expect(await linkOf(root)).toBe(link);
    expect(await keysOf(root)).toEqual(keys);
    expect(imageKeys.length).toBeGreaterThan(1);
    expect(new Set(machines.map((it) => it.link.split('#')[1])).size).toBe(3);
  });

  it('form one cluster after the customer has created two', async () => {
    const pages = await Promise.all(machines.map(({ link }) => open(link)));
    const [, mistaken] = pages;
    [admin] = pages;
    for (const page of [admin, mistaken]) {
      await createCluster(page);
      await expect(page.getByRole('region', { name: 'Next steps' })).toShow('2 more members');
    }

    await visit(mistaken, 'Members');
    await click(mistaken, `Reset ${HOST_NAME}`);
    await mistaken.getByLabel(`Type ${HOST_NAME} to confirm`).fill(HOST_NAME);
    await mistaken.getByLabel('Your password').fill(PASSWORD);
    await click(mistaken, 'Reset machine');
    for (const page of pages.slice(1)) {
      await enterMemberName(HOST_NAME);
      await admin.getByRole('dialog').getByRole('button', { name: /^Use / }).click();
      await joinFrom(page);
    }

    await setVirtualAddress(admin, client.ip);
    await expect(admin.locator('.field:has([aria-invalid=true])')).toShow(client.ip);
    await click(admin, 'Cancel');
    await setVirtualAddress(admin, ADDRESS);
    await visit(admin, 'Zones');
    await submit(admin, 'Create zone', { Name: 'home.arpa' });
    await visit(admin, 'Records');
    const record = { Zone: 'home.arpa', Name: 'nas', Type: 'A', Values: '192.0.2.10' };
    await submit(admin, 'Add record', record);
    await expectAnswer(ADDRESS);
    await expectNoWarning();
  });

  it('follow a new IP, at which the customer types the address without a scheme', async () => {
    const { host } = machines[2];

    await hosts.changeIps({ [host.name]: ipIn(0, 53) });

    await eventually('the new IP', WAIT_MS, async () => {
      expect(await machines[0].root.run('dnsctl cluster list')).toMatch(/\.53:8443.*ONLINE/);
      await client.run('curl', '-sSfk', `https://${host.ip}:8444/core/1.0/readyz`);
    });
    const page = await open(`http://${host.ip}:8444/`);
    await logIn(page);
    await page.close();
    await expectAnswer(host.ip);
    await expectNoWarning();
  });

  it('replace a dead machine, and leave no warning', async () => {
    const [, dead] = machines;
    const name = `${HOST_NAME}-2`;
    await powerOff(dead.root, dead.host);
    const replacement = await bootCopy();

    await enterMemberName(name);
    await admin
      .getByRole('dialog')
      .getByRole('button', { name: `Remove ${name}` })
      .click();
    await admin.getByLabel(`Type ${name} to confirm`).fill(name);
    await click(admin, 'Remove member');
    await click(admin, `Replace ${name}`);
    await joinFrom(await open(replacement.link));
    await visit(admin, 'Records');
    const banner = admin.getByRole('region', { name: 'Cluster problems' });
    await expect(banner).toShow('had the cluster key');
    await banner.getByRole('button', { name: 'Repair' }).click();
    await admin.getByRole('dialog').getByRole('button', { name: 'Repair' }).click();

    await admin.getByRole('button', { name: 'Log in' }).waitFor();
    await logIn(admin);
    await expectNoWarning();
    for (const server of [replacement.host.ip, ADDRESS]) await expectAnswer(server);
  });

  it("accept neither the image's key nor its code", async () => {
    const [key, cert] = ['server.key', 'server.crt'].map((file) => join(hosts.directory, file));
    const options = ['-sk', '--key', key, '--cert', cert, '-o', '/dev/null', '-w', '%{http_code}'];
    for (const machine of machines.toSpliced(1, 1)) {
      await expectOwnSecrets(machine);
      const users = `https://${machine.host.ip}:8443/core/1.0/users`;
      expect(await client.run('curl', ...options, users)).toBe('403');
    }
  });
});
