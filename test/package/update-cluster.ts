/** Three machines with release 1.0.0 of the DNS example, a spare machine, and a client with Chromium. */
/* oxlint-disable vitest/no-standalone-expect -- Only tests call these methods. */
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Browser, Page } from 'playwright-core';
import { expect } from 'vitest';
import type { Sandbox } from '../docs/sandbox.js';
import { eventually } from '../support/eventually.js';
import { Hosts, type Host } from '../support/hosts.js';
import { logIn, openPage, PASSWORD } from './dns-browser.js';
import { boot, install, launchOn, powerOff, visit } from './dns-machines.js';
import type { ThrowawayRoot } from './throwaway-root.js';
import { HAS_DEFAULTS } from './update-releases.js';

export const FACTORY_VERSION = '1.0.0';
export const STABLE_SECONDS = HAS_DEFAULTS ? 60 : 12;
const READY_SECONDS = 40;
export const WAIT_MS = HAS_DEFAULTS ? 900_000 : 300_000;

const SHORT_DEADLINES = `
  mkdir -p /etc/systemd/system/dns-update.service.d
  printf '[Service]\\nEnvironment=UPDATE_STABLE_SECONDS=${STABLE_SECONDS} UPDATE_READY_SECONDS=${READY_SECONDS}\\n' \\
    > /etc/systemd/system/dns-update.service.d/test.conf`;
/** While `/run/hold` exists, dpkg waits before it changes anything, so a test can stop a rollout at a member's turn. */
const HOLD_HOOK = `
  echo 'pre-invoke=while [ -e /run/hold ]; do touch /run/held; sleep 0.2; done; rm -f /run/held' > /etc/dpkg/dpkg.cfg.d/hold`;

export class Machine {
  private constructor(
    readonly host: Host,
    readonly root: ThrowawayRoot,
  ) {}

  static async boot(project: Sandbox, host: Host): Promise<Machine> {
    const machine = new Machine(host, await boot(project, host));
    await machine.run(HOLD_HOOK + (HAS_DEFAULTS ? '' : SHORT_DEADLINES));
    return machine;
  }

  get name(): string {
    return this.host.name;
  }

  run(script: string): Promise<string> {
    return this.root.run(script);
  }

  /** Sends a GET request to the control socket. */
  async get(path: string) {
    const curl =
      'curl -sS --fail-with-body --max-time 30 --unix-socket /var/lib/dns/control.socket';
    return JSON.parse(await this.run(`${curl} http://localhost/core/1.0${path}`)).metadata;
  }

  async phase(): Promise<string> {
    return JSON.parse(await this.run('cat /var/lib/dns-update/status.json')).phase;
  }

  /** The versions that dpkg has unpacked over another, in order. */
  async installations(): Promise<string[]> {
    const output = await this.run(
      `awk '$3 == "upgrade" && $4 ~ /^dns:/ { print $6 }' /var/log/dpkg.log`,
    );
    return output.split('\n').filter(Boolean);
  }

  /** Waits until dpkg, the daemon and the probe agree that the machine serves this release. */
  async expectRelease(version: string): Promise<void> {
    await eventually(`${version} on ${this.name}`, WAIT_MS, async () => {
      const installed = await this.run(
        `dpkg-query --show --showformat '\${Status} \${Version}' dns`,
      );
      expect(installed).toBe(`install ok installed ${version}`);
      expect((await this.get('')).version).toBe(version);
      await this.run('curl -sSf --max-time 10 http://127.0.0.1:9464/readyz');
    });
  }

  powerOff(): Promise<void> {
    return powerOff(this.root, this.host);
  }

  async powerOn(): Promise<void> {
    await this.host.run('ip', 'link', 'set', 'eth0', 'up');
    await this.root.powerOn();
  }
}

interface Write {
  readonly name: string;
  readonly ms: number;
  readonly gaveUp?: string;
}

export class UpdateCluster implements AsyncDisposable {
  readonly members: Machine[] = [];
  /** The release that the members are expected to serve. */
  version = FACTORY_VERSION;
  browser: Browser;
  private readonly booted: Machine[] = [];
  private token: string;
  private clients = 0;

  private constructor(
    private readonly project: Sandbox,
    readonly hosts: Hosts,
  ) {}

  static async create(project: Sandbox): Promise<UpdateCluster> {
    return new UpdateCluster(project, await Hosts.create(5));
  }

  private get client(): Host {
    return this.hosts.host(5);
  }

  async form(): Promise<void> {
    for (const number of [1, 2, 3]) this.members.push(await this.boot(number));
    await Promise.all(this.members.map(({ root }) => install(root, FACTORY_VERSION)));
    await this.expectRelease(FACTORY_VERSION);
    const output = await this.members[0].run(`
      echo '${PASSWORD}' | dnsctl users add alice --scopes admin --password-file - > /dev/null
      dnsctl api-tokens create clients --scopes admin 2> /dev/null`);
    this.token = output.trim().split('\n').at(-1);
    await this.api(this.members[0], 'PUT', '/zones/home.arpa');
    this.browser = await launchOn(this.client);
  }

  async boot(number: number): Promise<Machine> {
    this.booted.push(await Machine.boot(this.project, this.hosts.host(number)));
    return this.booted.at(-1);
  }

  async api({ host }: Machine, method: string, path: string) {
    const options = ['-sSk', '--fail-with-body', '--max-time', '30', '--oauth2-bearer', this.token];
    return JSON.parse(
      await this.client.run('curl', ...options, '-X', method, `https://${host.ip}${path}`),
    );
  }

  /** Logs in to a member's console, and opens the page Updates. */
  async openUpdates({ host }: Machine): Promise<Page> {
    const page = await openPage(this.browser, `https://${host.ip}:8444/`);
    page.setDefaultTimeout(WAIT_MS);
    await logIn(page);
    await visit(page, 'Updates');
    return page;
  }

  async expectRelease(version: string): Promise<void> {
    for (const member of this.members) await member.expectRelease(version);
    this.version = version;
  }

  leader(asked = this.members[0]): Promise<Machine> {
    return eventually('a leader', WAIT_MS, async () => {
      const { leader } = await asked.get('/overview');
      const found = this.members.find(({ name }) => name === leader);
      expect(found).toBeDefined();
      return found;
    });
  }

  tables(): Promise<string> {
    return eventually('the tables', WAIT_MS, () =>
      this.members[0].run(`dnsctl sql "SELECT name FROM sqlite_master WHERE type = 'table'"`),
    );
  }

  /** Makes every member wait at the start of its turn, until {@link nextTurn}'s caller lets it continue. */
  async holdAll(): Promise<void> {
    for (const member of this.members) await member.run('touch /run/hold');
  }

  nextTurn(): Promise<Machine> {
    return eventually("a member's turn", WAIT_MS, () =>
      Promise.any(
        this.members.map((it) => it.run('test -e /run/hold; test -e /run/held').then(() => it)),
      ),
    );
  }

  async resume(...members: Machine[]): Promise<void> {
    for (const member of members) await member.run('rm -f /run/hold');
  }

  /** Runs `work` while each member has a writing client. No client may give up, and no write may be lost. */
  async whileWriting(work: () => Promise<void>): Promise<void> {
    const writes: Write[] = [];
    const ips = this.members.map(({ host }) => host.ip);
    const clients = ips.map((_, at) => {
      const program = join(import.meta.dirname, 'update-client.mjs');
      const order = [...ips.slice(at), ...ips.slice(0, at)];
      const args = [program, `client${this.clients++}`, this.token, ...order];
      const env = { ...process.env, NODE_TLS_REJECT_UNAUTHORIZED: '0' };
      const client = this.client.spawn(process.execPath, args, { env });
      createInterface(client.stdout).on('line', (line) => writes.push(JSON.parse(line)));
      return client;
    });
    const moreWrites = (wanted = writes.length + 10) =>
      expect.poll(() => writes.length).toBeGreaterThan(wanted);
    try {
      await moreWrites();
      await work();
      await moreWrites();
      expect(clients.map(({ exitCode }) => exitCode)).toEqual(ips.map(() => null));
    } finally {
      await Promise.all(clients.map((client) => client.kill() && once(client, 'close')));
    }
    console.log(
      `${writes.length} writes, the slowest ${Math.max(...writes.map(({ ms }) => ms))} ms`,
    );
    expect(writes.filter(({ gaveUp }) => gaveUp !== undefined)).toEqual([]);
    for (const member of this.members) {
      const records = await this.api(member, 'GET', '/zones/home.arpa/records');
      const stored = new Set(records.map(({ name }) => name));
      expect(writes.filter(({ name }) => !stored.has(name))).toEqual([]);
    }
  }

  async printState(): Promise<void> {
    const script = `journalctl --unit dns --no-hostname | grep -v actor=clients | tail -40 | cut -c -400
      journalctl --unit dns-update --lines 20 --no-hostname | cut -c -400
      cat /var/lib/dns-update/status.json || true`;
    for (const machine of this.booted)
      console.log(`${machine.name}:\n${await machine.run(script).catch(String)}`);
    for (const page of this.browser?.contexts().flatMap((context) => context.pages()) ?? [])
      console.log(page.url(), await page.locator('body').ariaSnapshot().catch(String));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.browser?.close();
    for (const { root } of this.booted) await root[Symbol.asyncDispose]();
    await this.hosts.close();
  }
}
