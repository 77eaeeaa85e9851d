import { spawn, type ChildProcess } from 'node:child_process';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { existsSync, rmSync, watch, type FSWatcher } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const SETTINGS = join(import.meta.dirname, '../system/etc/dns/dnsmasq.conf');

/** Runs the real dnsmasq on a free port, and restarts it on request as the package's systemd units do. */
export class DnsmasqService {
  readonly resolver = new Resolver({ timeout: 1_000, tries: 2 });
  private process: ChildProcess | undefined;
  private watcher: FSWatcher | undefined;
  private reloads = Promise.resolve();

  private constructor(
    readonly folder: string,
    private readonly port: number,
  ) {
    this.resolver.setServers([this.address]);
    this.start();
  }

  static async create(): Promise<DnsmasqService> {
    const server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    await once(server.close(), 'close');
    return new DnsmasqService(await mkdtemp(join(tmpdir(), 'dnsmasq-')), port);
  }

  get address(): string {
    return `127.0.0.1:${this.port}`;
  }

  start(): void {
    const reload = () => void (this.reloads = this.reloads.then(() => this.reloadIfRequested()));
    this.watcher = watch(this.folder, reload);
    reload();
  }

  /** dnsmasq stays down until `start()`, even if the daemon requests a reload. */
  async stop(): Promise<void> {
    this.watcher?.close();
    await this.reloads;
    await this.kill();
  }

  async close(): Promise<void> {
    await this.stop();
    await rm(this.folder, { recursive: true });
  }

  private async reloadIfRequested(): Promise<void> {
    const request = join(this.folder, 'reload');
    if (!existsSync(request)) return;
    rmSync(request);
    await this.kill();
    const files = [SETTINGS, join(this.folder, 'records.conf')].map((it) => `--conf-file=${it}`);
    const isolated = ['--no-resolv', '--listen-address=127.0.0.1', `--port=${this.port}`];
    this.process = spawn('dnsmasq', ['--no-daemon', ...isolated, ...files], { stdio: 'ignore' });
  }

  private async kill(): Promise<void> {
    if (this.process?.kill('SIGKILL')) await once(this.process, 'exit');
  }
}
