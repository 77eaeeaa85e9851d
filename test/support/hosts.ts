/** Simulated machines on one network. Each has its own network namespace, host name and `/etc/hosts`. */
import { type ChildProcess, spawn, type SpawnOptions } from 'node:child_process';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { z } from 'zod';
import { ProcessGroups } from './process-group.js';
import { type ParsedResponse, toParsedResponse } from '../../scripts/demo/requests.mjs';
import {
  createBridgedNetwork,
  findObstacle,
  type Namespace,
  run,
} from '../../scripts/namespaces.mjs';

const REQUEST_PROGRAM = join(import.meta.dirname, 'host-request.mjs');
const HOSTS_FILE_BYTES = 4_096;
/** Mounts the files in the folder `$0` over those in `/etc`, and runs the arguments. */
const WITH_OWN_FILES =
  'mount --bind "$0/hosts" /etc/hosts && mount --bind "$0/resolv.conf" /etc/resolv.conf && exec "$@"';

const responseSchema = z.object({ status: z.number(), text: z.string(), code: z.string() });

/** Whether {@link Hosts.create} works here. It needs root, `iproute2` and `util-linux`. Use it with `skipIf`. */
export const canCreateHosts =
  findObstacle('unshare', '--mount', 'ip', 'link', 'add', 'type', 'veth') === undefined;

/** The IP `198.18.SUBNET.NUMBER`. The range is reserved for tests (RFC 2544), and all of it is on the hosts' link. */
export function ipIn(subnet: number, number: number): string {
  return `198.18.${subnet}.${number}`;
}

/** One machine. It shares the file system and the process IDs with the test, so unix sockets and signals reach it. */
export class Host {
  /** The IP of `eth0`, or the empty string while it has none. Change it with {@link Hosts.changeIps}. */
  ip = '';
  /** Put this before a command to run it on the host. The command keeps the process ID and the working directory. */
  readonly prefix: readonly string[];

  /** @param directory a folder for the host's files, which is deleted with the hosts */
  constructor(
    readonly name: string,
    readonly directory: string,
    readonly namespace: Namespace,
    private readonly groups: ProcessGroups,
  ) {
    const mount = ['unshare', '--mount', 'sh', '-c', WITH_OWN_FILES, directory];
    this.prefix = [...namespace.prefix, ...mount];
  }

  /** Starts a process in its own process group, which is killed when the hosts close or the test process exits. */
  spawn(command: string, args: readonly string[] = [], options: SpawnOptions = {}): ChildProcess {
    const [first, ...rest] = [...this.prefix, command, ...args];
    const child = spawn(first ?? command, rest, { ...options, detached: true });
    this.groups.add(child);
    return child;
  }

  /**
   * Runs a command to its end.
   *
   * @returns its standard output
   * @throws Error with its standard error if it fails
   */
  run(...command: string[]): Promise<string> {
    return run([...this.prefix, ...command]);
  }

  /**
   * Sends an HTTP or HTTPS request from this host, with `body` as JSON. The server's certificate is not verified.
   *
   * @throws Error if no response arrives
   */
  async request(method: string, url: string, body?: unknown): Promise<ParsedResponse> {
    const input = JSON.stringify({ method, url, body });
    const output = await run([...this.prefix, process.execPath, REQUEST_PROGRAM], input);
    const { status, text, code } = responseSchema.parse(JSON.parse(output));
    return toParsedResponse(status, text, code);
  }
}

/**
 * The hosts `n1`, `n2`, ... with the IPs `198.18.0.1`, `198.18.0.2`, ... on a bridge. As on Debian, a host's own name
 * resolves to `127.0.1.1` on that host. Use it with `await using`, or call {@link close} in `afterAll`.
 */
export class Hosts implements AsyncDisposable {
  private readonly hosts: Host[] = [];
  private network: { close(): Promise<void> } | undefined;
  private readonly groups = new ProcessGroups('the hosts');

  private constructor(readonly directory: string) {}

  static async create(count: number): Promise<Hosts> {
    const hosts = new Hosts(await mkdtemp(join(tmpdir(), 'microcluster-hosts-')));
    try {
      const names = Array.from({ length: count }, (_, at) => `n${at + 1}`);
      const network = await createBridgedNetwork(names);
      hosts.network = network;
      for (const [at, namespace] of network.hosts.entries())
        await hosts.addHost(`n${at + 1}`, namespace);
      await hosts.renumber(0);
      return hosts;
    } catch (error) {
      await hosts.close();
      throw error;
    }
  }

  get all(): readonly Host[] {
    return this.hosts;
  }

  /** The host with the given number, counted from 1 like the names. */
  host(number: number): Host {
    const host = this.hosts[number - 1];
    if (!host) throw new Error(`there is no host ${number}`);
    return host;
  }

  /** Moves every host to `198.18.SUBNET.NUMBER`, and updates the names. */
  async renumber(subnet: number): Promise<void> {
    await this.changeIps(
      Object.fromEntries(this.hosts.map(({ name }, at) => [name, ipIn(subnet, at + 1)])),
    );
  }

  /**
   * Replaces the IPs of some hosts, as a new DHCP lease does. Open connections are not reset.
   *
   * @param ips the new IP by host name. The empty string leaves a host without an IP.
   * @param options.updateNames with `false`, the names keep their old IPs until {@link updateNames} is called
   */
  async changeIps(
    ips: Readonly<Record<string, string>>,
    { updateNames = true }: { readonly updateNames?: boolean } = {},
  ): Promise<void> {
    await Promise.all(
      this.hosts.map(async (host) => {
        const next = ips[host.name];
        const add = next ? [`address add ${next}/16 dev eth0`] : [];
        if (next !== undefined) await host.namespace.ip('address flush dev eth0', ...add);
        host.ip = next ?? host.ip;
      }),
    );
    // A real DHCP client announces its IP, which updates the neighbors' ARP caches.
    await Promise.all(this.hosts.map((host) => host.namespace.ip('neighbor flush dev eth0')));
    if (updateNames) await this.updateNames();
  }

  /**
   * Makes every name resolve to its host's current IP.
   *
   * @param overrides other IPs by name, which may be new names. A name without IPs does not resolve.
   */
  async updateNames(overrides: Readonly<Record<string, readonly string[]>> = {}): Promise<void> {
    const current = this.hosts.map((host) => [host.name, host.ip ? [host.ip] : []] as const);
    await Promise.all(
      this.hosts.map(async (host) => {
        const names = { ...Object.fromEntries(current), ...overrides, [host.name]: ['127.0.1.1'] };
        const lines = Object.entries({ localhost: ['127.0.0.1'], ...names }).flatMap(
          ([name, ips]) => ips.map((address) => `${address} ${name}\n`),
        );
        // A bind mount does not follow a rename, and a reader must not see a truncated file, so overwrite it in place.
        const text = lines.join('').padEnd(HOSTS_FILE_BYTES, '\n');
        await writeFile(join(host.directory, 'hosts'), text, { flag: 'r+' });
      }),
    );
  }

  /** Kills the processes from {@link Host.spawn}, releases the namespaces and deletes the folder. */
  async close(): Promise<void> {
    await this.groups.destroy();
    await this.network?.close();
    if (process.env['KEEP_TEST_FILES']) console.log(`kept ${this.directory}`);
    else await rm(this.directory, { recursive: true, force: true, maxRetries: 5 });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  private async addHost(name: string, namespace: Namespace): Promise<void> {
    const directory = join(this.directory, name);
    await mkdir(directory);
    await writeFile(join(directory, 'hosts'), '');
    // Nothing listens there, so an unknown name fails immediately.
    await writeFile(join(directory, 'resolv.conf'), 'nameserver 127.0.0.1\n');
    this.hosts.push(new Host(name, directory, namespace, this.groups));
  }
}
