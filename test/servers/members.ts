/** Members that run the application with additional servers, each on its own addresses. */
import { createHash } from 'node:crypto';
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect, type PeerCertificate } from 'node:tls';
import { once } from 'node:events';
import { freeAddresses } from '../support/addresses.js';
import { Daemon } from '../support/daemon.js';
import { testProgram } from '../support/programs.js';
import { overTls, type ParsedResponse } from '../../scripts/demo/requests.mjs';

const PROGRAM = testProgram('test/servers/application');

/** The addresses of a member's additional servers, by server name. */
export type Addresses = Readonly<Record<string, string>>;

/** One member and where its servers listen. */
export interface Member {
  readonly daemon: Daemon;
  readonly addresses: Addresses;
}

export class Members implements AsyncDisposable {
  private constructor(
    readonly directory: string,
    readonly all: readonly Member[],
  ) {}

  /**
   * Creates members without starting them.
   *
   * @param servers the names of the servers that each need a free address
   * @param settings returns the application's settings for a member's addresses
   */
  static async prepare(
    count: number,
    servers: readonly string[],
    settings: (addresses: Addresses, directory: string) => Readonly<Record<string, unknown>>,
  ): Promise<Members> {
    const directory = await mkdtemp(join(tmpdir(), 'microcluster-servers-'));
    const free = await freeAddresses(count * (servers.length + 1));
    const all = Array.from({ length: count }, (_, at) => {
      const [address = '', ...own] = free.slice(
        at * (servers.length + 1),
        (at + 1) * (servers.length + 1),
      );
      const addresses = Object.fromEntries(servers.map((name, index) => [name, own[index] ?? '']));
      const name = `c${at + 1}`;
      const environment = {
        hookLog: join(directory, `${name}.hooks`),
        ...settings(addresses, directory),
      };
      const daemon = new Daemon({
        name,
        address,
        stateDir: join(directory, name),
        logFile: join(directory, `${name}.log`),
        program: PROGRAM,
        env: { TEST_SERVERS: JSON.stringify(environment) },
      });
      return { daemon, addresses };
    });
    return new Members(directory, all);
  }

  /** Starts all of them and forms a cluster. */
  async form(): Promise<void> {
    await Promise.all(this.all.map(({ daemon }) => daemon.start()));
    const [first, ...others] = this.all;
    if (first === undefined) throw new Error('there are no members');
    await first.daemon.bootstrap();
    for (const { daemon } of others) {
      await daemon.join(await first.daemon.issueToken(daemon.name));
    }
  }

  member(number: number): Member {
    const member = this.all[number - 1];
    if (member === undefined) throw new Error(`there is no member ${number}`);
    return member;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.all.map(({ daemon }) => daemon.destroy()));
    if (process.env['KEEP_TEST_FILES']) console.log(`kept ${this.directory}`);
    else await rm(this.directory, { recursive: true, force: true, maxRetries: 5 });
  }
}

/** The fingerprint and alternative names of the certificate that an address presents. */
export async function presentedAt(
  address: string,
): Promise<{ fingerprint: string; names: string }> {
  const { hostname: host, port } = new URL(`https://${address}`);
  const socket = connect({ host, port: Number(port), rejectUnauthorized: false });
  try {
    await once(socket, 'secureConnect', { signal: AbortSignal.timeout(10_000) });
    const certificate: PeerCertificate = socket.getPeerCertificate();
    return {
      fingerprint: createHash('sha256').update(certificate.raw).digest('hex'),
      names: certificate.subjectaltname ?? '',
    };
  } finally {
    socket.destroy();
  }
}

/** Sends a request to an additional server, trusting the certificate in one of the member's files. */
export async function requestServer(
  { daemon }: Member,
  address: string,
  trusted: string,
  path: string,
  caller?: Daemon,
): Promise<ParsedResponse> {
  const ca = await daemon.file(trusted);
  const servername = (await presentedAt(address)).names.split(',')[0]?.replace('DNS:', '') ?? '';
  const identity = caller
    ? { cert: await caller.file('server.crt'), key: await caller.file('server.key') }
    : {};
  return overTls(address, { ca, servername, ...identity }, 'GET', path);
}

/** Whether connections to the address are refused. */
export async function isClosed(address: string): Promise<boolean> {
  try {
    await presentedAt(address);
    return false;
  } catch (error) {
    return error instanceof Error && 'code' in error && error.code === 'ECONNREFUSED';
  }
}

/** A digest of every certificate, key and setting in a state directory, by file. */
export async function digestOf({ daemon }: Member): Promise<Record<string, string>> {
  const digests: Record<string, string> = {};
  for (const folder of ['.', 'certificates']) {
    for (const entry of await readdir(join(daemon.stateDir, folder), { withFileTypes: true })) {
      if (!entry.isFile()) continue;
      const bytes = await readFile(join(daemon.stateDir, folder, entry.name));
      digests[join(folder, entry.name)] = createHash('sha256').update(bytes).digest('hex');
    }
  }
  return digests;
}
