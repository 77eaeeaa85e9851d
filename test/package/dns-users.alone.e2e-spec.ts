/** The logins of the installed DNS example: in a browser on a new cluster, and through an upgrade from version 1.0. */
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { Sandbox } from '../docs/sandbox.js';
import { eventually } from '../support/eventually.js';
import { Hosts, type Host } from '../support/hosts.js';
import { builtRelease, hasCommit } from '../support/previous-release.js';
import {
  ADDRESS,
  addUser,
  boot,
  browser,
  buildPackage,
  canRun,
  dig,
  install,
  launchOn,
  powerOff,
  runIn,
  submit,
  visit,
} from './dns-machines.js';
import type { ThrowawayRoot } from './throwaway-root.js';

/** Version 0.3.0, whose DNS example has its own tables of users. */
const RELEASE_OF_DNS_1_0 = '7b0b4fe8';
const TIMEOUT_MS = 900_000;
const WAIT_MS = 120_000;
const NAME = 'dns.home.arpa';
const VIEWER_PASSWORD = 'only looking at records';

/** A CA, and its certificate for the appliance in a .pfx file, as Windows exports it. */
const CERTIFICATES = `
  new() { openssl req -x509 -newkey rsa:2048 -nodes -days 90 -subj /CN=$1 -keyout $1.key -out $1.crt "\${@:2}" 2> /dev/null; }
  new ca; new ${NAME} -CA ca.crt -CAkey ca.key -addext subjectAltName=DNS:${NAME} -addext basicConstraints=CA:false
  openssl pkcs12 -export -in ${NAME}.crt -inkey ${NAME}.key -certfile ca.crt -passout pass:secret -out dns.pfx`;

describe.runIf(canRun)('the installed DNS example', { timeout: TIMEOUT_MS }, () => {
  let project: Sandbox;
  let hosts: Hosts;
  let client: Host;
  const machines: ThrowawayRoot[] = [];

  beforeAll(async () => {
    project = await Sandbox.empty();
    await buildPackage(project);
    await runIn(project, CERTIFICATES);
  }, TIMEOUT_MS);

  beforeEach(async () => {
    hosts = await Hosts.create(4);
    client = hosts.host(4);
  });

  afterEach(async ({ task }) => {
    for (const machine of machines.splice(0)) {
      if (task.result?.state === 'fail')
        console.log(await machine.run('journalctl --lines 30 --output cat').catch(String));
      await machine[Symbol.asyncDispose]();
    }
    await hosts.close();
  });

  afterAll(() => project[Symbol.asyncDispose]());

  async function installMachines(version: string): Promise<void> {
    for (const host of hosts.all.slice(0, 3)) {
      machines.push(await boot(project, host));
      await install(machines.at(-1), version, host.name === 'n3' ? 'MICROCLUSTER_WITNESS=1' : '');
    }
    await eventually('the virtual address', WAIT_MS, async () => {
      await machines[2].run('dnsctl doctor');
      await client.run('curl', '-sSfk', '--max-time', '5', `https://${ADDRESS}/openapi.json`);
    });
  }

  /** @returns the status, a space, and the body */
  async function api(server: string, token: string, route: string, body?: object): Promise<string> {
    const [method, path] = route.split(' ');
    const options = ['-sSk', '--max-time', '30', '--oauth2-bearer', token, '-w', '\n%{http_code}'];
    const data = body === undefined ? [] : ['--json', JSON.stringify(body)];
    const output = await client.run(
      'curl',
      ...options,
      '-X',
      method,
      ...data,
      `https://${server}${path}`,
    );
    return output.split('\n').toReversed().join(' ');
  }

  const tokenOf = async (server: string, name: string, password: string) =>
    /"token":"(.+?)"/.exec(await api(server, 'none', 'POST /session', { name, password }))?.[1];

  const expectAnswer = (name: string, ...expected: string[]) =>
    eventually(`the addresses of ${name}`, WAIT_MS, async () => {
      const answer = await client.run(dig, `@${ADDRESS}`, '+short', '+tries=1', name);
      expect(answer.trim().split('\n').toSorted()).toEqual(expected);
    });

  async function logIn(page: Page, host: string, name: string, password: string): Promise<void> {
    await page.goto(`https://${host}/`);
    await page.getByLabel('Name').fill(name);
    await page.getByLabel('Password').fill(password);
    await page.getByRole('button', { name: 'Log in' }).click();
    await page.getByRole('navigation').first().waitFor();
  }

  it.runIf(browser)(
    'is configured in a browser, whose session survives the loss of the holder',
    async () => {
      await installMachines('1.1.0');
      const password = (await machines[0].run(`${addUser}echo $password`)).trim();
      await using launched = await launchOn(client, `MAP ${NAME} ${ADDRESS}`);
      const open = async () => {
        const page = await launched.newPage({ ignoreHTTPSErrors: true });
        page.setDefaultTimeout(WAIT_MS);
        return page;
      };
      const page = await open();

      await logIn(page, ADDRESS, 'alice', password);
      await visit(page, 'Certificates');
      await page.getByRole('button', { name: 'Install certificate' }).click();
      await page
        .getByLabel('Certificate', { exact: true })
        .setInputFiles(join(project.directory, 'dns.pfx'));
      await page.getByLabel('Password of the file').fill('secret');
      await page.getByRole('button', { name: 'Install', exact: true }).click();
      await page.getByRole('heading', { name: 'The certificate is installed' }).waitFor();
      for (const { ip } of hosts.all.slice(0, 2)) {
        const verified = [
          '-sSfL',
          '--cacert',
          join(project.directory, 'ca.crt'),
          '--resolve',
          `*:443:${ip}`,
          '--resolve',
          `*:8444:${ip}`,
        ];
        expect(await client.run('curl', ...verified, `https://${NAME}/`)).toContain('<title>DNS');
      }

      await logIn(page, NAME, 'alice', password);
      await visit(page, 'Access');
      await submit(page, 'Add user', {
        Name: 'bob',
        Password: VIEWER_PASSWORD,
        Repeat: VIEWER_PASSWORD,
      });
      await visit(page, 'Zones');
      await submit(page, 'Create zone', { Name: 'home.arpa' });
      await visit(page, 'Records');
      await submit(page, 'Add record', {
        Zone: 'home.arpa',
        Name: 'nas',
        Type: 'A',
        Values: '192.0.2.10',
      });
      await expectAnswer('nas.home.arpa', '192.0.2.10');

      // The holder has signed the session.
      const holder = Number(
        /^on n(\d)$/.exec(await page.locator('.account .muted').innerText())?.[1],
      );
      await machines[holder - 1].run(`ip address | grep -F ${ADDRESS}/32`);
      await powerOff(machines[holder - 1], hosts.host(holder));
      await page.getByText(`on n${3 - holder}`, { exact: true }).waitFor();
      await machines[2].run('dnsctl waitready');
      await submit(page, 'Edit nas', { Values: '192.0.2.10\n192.0.2.11' });
      await expectAnswer('nas.home.arpa', '192.0.2.10', '192.0.2.11');

      const viewer = await open();
      await logIn(viewer, NAME, 'bob', VIEWER_PASSWORD);
      for (const [name, shown] of [
        ['Zones', 'home.arpa'],
        ['Records', '192.0.2.11'],
      ]) {
        await visit(viewer, name);
        await viewer.getByRole('table').getByText(shown).waitFor();
        expect(
          await viewer.getByRole('button', { name: /^(Create|Add record|Edit|Delete)/ }).count(),
        ).toBe(0);
      }
      expect(await viewer.getByRole('link', { name: /^(Access|Certificates|Data)$/ }).count()).toBe(
        0,
      );
      const token = await tokenOf(ADDRESS, 'bob', VIEWER_PASSWORD);
      expect(await api(ADDRESS, token, 'GET /zones')).toMatch(/^200 .*home\.arpa/);
      expect(await api(ADDRESS, token, 'DELETE /zones/home.arpa')).toMatch(/^403/);
      const action = 'POST /core/features/console/pages/zones/actions/delete';
      expect(await api(`${ADDRESS}:8444`, token, action, { key: 'home.arpa' })).toMatch(/^403/);
      await expectAnswer('nas.home.arpa', '192.0.2.10', '192.0.2.11');
    },
  );

  it.runIf(hasCommit(RELEASE_OF_DNS_1_0))(
    'keeps its users, passwords, routes and records in the upgrade from 1.0',
    async () => {
      await using old = await Sandbox.empty();
      await buildPackage(old, await builtRelease(RELEASE_OF_DNS_1_0));
      await runIn(old, `cp dns_1.0.0_*.deb '${project.directory}'`);
      await installMachines('1.0.0');
      const [n1] = machines;
      const [first, second] = hosts.all.map(({ ip }) => ip);
      const passwords = await n1.run(
        'dnsctl users set alice admin; dnsctl users set Bob viewer; dnsctl users set carol admin',
      );
      const [alice, bob, carol] = passwords.split('\n');
      const before = await tokenOf(first, 'alice', alice);
      await api(first, before, 'PUT /zones/home.arpa');
      for (const [key, value] of [
        ['nas/A', '192.0.2.10'],
        ['out/CNAME', 'example.com'],
        ['pc.home.arpa/A', '192.0.2.11'],
      ]) {
        expect(
          await api(first, before, `PUT /zones/home.arpa/records/${key}`, { values: [value] }),
        ).toMatch(/^200/);
      }
      await n1.run('dnsctl backup /tmp/old.mcb');

      for (const machine of machines) await machine.run('systemctl stop dns');
      await Promise.all(
        machines.map((machine) =>
          machine.run(`
            apt-get install --option Dpkg::Options::=--force-confold /mnt/dns_1.1.0_*.deb
            systemctl start dns
            curl --fail --silent --retry 120 --retry-delay 1 --retry-all-errors http://127.0.0.1:9464/rolloutz`),
        ),
      );
      const after = await tokenOf(first, 'alice', alice);

      expect(
        await api(second, after, 'PUT /zones/home.arpa/records/new/A?wait=true', {
          values: ['192.0.2.12'],
        }),
      ).toMatch(/^200 .*"served":true/);
      await expectAnswer('pc.home.arpa.home.arpa', '192.0.2.11');
      const viewer = await tokenOf(second, 'Bob', bob);
      expect(await api(first, viewer, 'DELETE /zones/home.arpa')).toMatch(/^403/);
      expect(await api(first, viewer, 'DELETE /session')).toMatch(/^204/);
      await eventually('the old tables to be dropped', WAIT_MS, () =>
        n1.run('! dnsctl sql "SELECT 1 FROM users"'),
      );

      await n1.run('dnsctl users remove carol; dnsctl restore --yes /tmp/old.mcb');
      expect(await tokenOf(first, 'carol', carol)).toBeUndefined();
      expect(await api(first, before, 'GET /zones')).toMatch(/^401/);
      expect(await api(first, after, 'GET /zones/home.arpa/records')).toMatch(
        /^200 (?!.*"new").*"nas"/,
      );
      await eventually('the old tables to be dropped', WAIT_MS, () =>
        n1.run('! dnsctl sql "SELECT 1 FROM users"'),
      );
    },
  );
});
