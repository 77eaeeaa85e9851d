/** Daemons with the setup page on simulated hosts. */
/* oxlint-disable vitest/no-standalone-expect -- Only tests call these methods. */
import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import { daemonOn, TIMEOUT_MS } from '../addresses/members.js';
import { ADMINISTRATOR } from '../console/support/appliances.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { Hosts, type Host } from '../support/hosts.js';
import { testProgram } from '../support/programs.js';

class Machine {
  readonly daemon: Daemon;

  constructor(readonly host: Host) {
    this.daemon = daemonOn(host, {
      program: testProgram('test/console/support/setup-application'),
      // A member without its IP waits for the whole timeout of a handover.
      env: { MICROCLUSTER_MANAGEMENT_ADDRESS: ':8444', MICROCLUSTER_HANDOVER_TIMEOUT: '0s' },
    });
  }

  request(method: string, path: string, body?: object) {
    return this.host.request(method, `https://127.0.0.1:8444/core/1.0/${path}`, body);
  }

  /** Creates a cluster, or joins that of `member`. */
  async setUp(member?: Machine): Promise<void> {
    const { name, ip } = this.host;
    await this.daemon.start();
    const code = (await this.daemon.control('console', '--setup')).trim();
    const fields = member ? { token: await member.daemon.issueToken(name) } : ADMINISTRATOR;
    const body = { code, name, address: `${ip}:8443`, ...fields };
    const response = await this.request('POST', `setup/${member ? 'join' : 'bootstrap'}`, body);
    expect(response).toMatchObject({ status: 200 });
  }

  /** Waits until the console says `text` to a client that is not logged in. */
  expectNotice(text: string): Promise<void> {
    return eventually(`the notice of ${this.host.name}`, TIMEOUT_MS, async () => {
      expect((await this.request('GET', 'setup')).metadata.notice).toContain(text);
    });
  }

  /** Waits until the administrator can log in, and the member, its link and its certificate have the host's IP. */
  expectServing(): Promise<void> {
    const { name, ip } = this.host;
    const login = { name: ADMINISTRATOR.user, password: ADMINISTRATOR.password };
    return eventually(`${name} to serve at ${ip}`, TIMEOUT_MS, async () => {
      expect((await this.daemon.request('GET', '/core/1.0/cluster')).metadata).toContainEqual(
        expect.objectContaining({ name, address: `${ip}:8443`, status: 'ONLINE' }),
      );
      expect((await this.request('POST', 'sessions', login)).status).toBe(200);
      expect((await this.request('GET', 'setup')).metadata).toEqual({ open: false });
      expect(await this.daemon.control('console')).toContain(`https://${ip}:8444/`);
      expect(new X509Certificate(await this.certificate()).checkIP(ip)).toBe(ip);
    });
  }

  certificate(): Promise<string> {
    return readFile(join(this.daemon.stateDir, 'management.crt'), 'utf8');
  }

  /** Does what a service manager does. */
  async restartAfterExit(): Promise<void> {
    expect(await this.daemon.exit()).toMatchObject({ code: 1 });
    this.daemon.spawn();
  }
}

export async function createMachines(count: number) {
  const hosts = await Hosts.create(count);
  const machines = hosts.all.map((host) => new Machine(host));
  const close = async () => {
    await Promise.all(machines.map(({ daemon }) => daemon.destroy()));
    await hosts.close();
  };
  return { hosts, machines, [Symbol.asyncDispose]: close };
}
