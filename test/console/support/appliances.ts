/** Daemons of `setup-application.mjs`, and the requests of their setup pages. */
import { execFileSync } from 'node:child_process';
import { rm, writeFile } from 'node:fs/promises';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { overTls } from '../../../scripts/demo/requests.mjs';
import { DaemonCluster } from '../../support/cluster.js';
import type { Daemon } from '../../support/daemon.js';
import { testProgram } from '../../support/programs.js';

export const ADMINISTRATOR = { user: 'alice', password: 'correct horse battery' };

export class Appliance {
  /** The code that {@link post} sends. */
  code = '';

  constructor(
    readonly daemon: Daemon,
    private readonly consoleAddress: string,
  ) {}

  get url(): string {
    return `https://${this.consoleAddress}/`;
  }

  /** Runs `microctl console`, and remembers the code of its link. */
  async link(): Promise<string> {
    const link = (await this.daemon.control('console', '--setup')).trim();
    this.code = link.split('#setup=')[1];
    return link;
  }

  /** Sends a request to the management server. @param from the client's IP, on loopback */
  request(method: string, path: string, body?: object, from = '127.0.0.1') {
    const tls = { rejectUnauthorized: false, localAddress: from };
    return overTls(this.consoleAddress, tls, method, path, body, 120_000);
  }

  requestAs(token: string, method: string, path: string, body?: object) {
    const options = { rejectUnauthorized: false, headers: { authorization: `Bearer ${token}` } };
    return overTls(this.consoleAddress, options, method, path, body, 120_000);
  }

  /** @returns the session's token */
  async logIn(name = ADMINISTRATOR.user): Promise<string> {
    const login = { name, password: ADMINISTRATOR.password };
    return (await this.request('POST', '/core/1.0/sessions', login)).metadata.token;
  }

  post(operation: string, fields: object = {}, from?: string) {
    return this.request(
      'POST',
      `/core/1.0/setup/${operation}`,
      { code: this.code, ...fields },
      from,
    );
  }

  bootstrap(fields: object = {}) {
    const { name, address } = this.daemon;
    return this.post('bootstrap', { name, address, ...ADMINISTRATOR, ...fields });
  }

  join(token: string, fields: object = {}) {
    const { name, address } = this.daemon;
    return this.post('join', { name, address, token, ...fields });
  }

  async isOpen(): Promise<boolean> {
    return (await this.request('GET', '/core/1.0/setup')).metadata.open;
  }

  /** Installs a self-signed certificate that the daemon has not generated. */
  async installCertificate(name: 'cluster' | 'management'): Promise<void> {
    const [certificate, key] = ['crt', 'key'].map((type) => `${this.daemon.stateDir}.${type}`);
    const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 300';
    const subject = '-subj /O=Example -addext subjectAltName=DNS:db.example';
    const files = ['-out', certificate, '-keyout', key];
    execFileSync('openssl', [...`${request} ${subject}`.split(' '), ...files], { stdio: 'pipe' });
    await this.daemon.control('certificates', 'set', name, certificate, key);
  }

  /** Creates one of the application's control files. */
  set(control: 'hold' | 'fail' | 'failpoint', text = ''): Promise<void> {
    return writeFile(`${this.daemon.stateDir}.${control}`, text);
  }

  unset(control: 'hold' | 'fail'): Promise<void> {
    return rm(`${this.daemon.stateDir}.${control}`);
  }
}

/**
 * Starts uninitialized daemons.
 *
 * @param env added to each daemon's environment
 * @param application a program of this folder that has the setup page
 */
export async function startAppliances(
  count: number,
  env: Record<string, string> = {},
  application = 'setup-application',
) {
  const program = testProgram(`test/console/support/${application}`);
  const cluster = await DaemonCluster.prepare(count, { program, env });
  const all: Appliance[] = [];
  try {
    for (const daemon of cluster.members) {
      const address = await freeAddress();
      daemon.nextEnvironment['MICROCLUSTER_ADDRESS'] = daemon.address;
      daemon.nextEnvironment['MICROCLUSTER_MANAGEMENT_ADDRESS'] = address;
      daemon.nextEnvironment['MICROCLUSTER_SETUP_CODE_FILE'] = `${daemon.stateDir}.label`;
      all.push(new Appliance(daemon, address));
    }
    await Promise.all(cluster.members.map((daemon) => daemon.start()));
  } catch (error) {
    await cluster.close();
    throw error;
  }
  return Object.assign(all, { [Symbol.asyncDispose]: () => cluster.close() });
}
