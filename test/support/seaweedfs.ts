/** A real S3 server for tests: SeaweedFS on the loopback interface, with authentication and without telemetry. */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { closeSync, openSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { AwsClient } from 'aws4fetch';
import { freeAddresses } from './addresses.js';
import { eventually } from './eventually.js';
import { ProcessGroups } from './process-group.js';

const START_TIMEOUT_MS = 120_000;
const REQUEST_TIMEOUT_MS = 60_000;
const PORT_FLAGS = ['s3', 'master', 'volume', 'filer'].flatMap((part) => [
  `${part}.port`,
  `${part}.port.grpc`,
]);

export class SeaweedFs implements AsyncDisposable {
  readonly bucket = 'backups';
  readonly credentials = {
    accessKeyId: `ID${randomBytes(9).toString('hex').toUpperCase()}`,
    secretAccessKey: `${randomBytes(18).toString('hex')}/+`,
  };
  private readonly client = new AwsClient({ ...this.credentials, service: 's3', retries: 0 });
  private readonly groups = new ProcessGroups('seaweedfs');

  private constructor(
    readonly endpoint: string,
    private readonly directory: string,
    private readonly ports: readonly string[],
  ) {}

  /** Starts the program `weed`, and resolves once its bucket accepts objects. */
  static async start(weed: string): Promise<SeaweedFs> {
    const addresses = await freeAddresses(PORT_FLAGS.length);
    const ports = addresses.map((address) => address.split(':')[1] ?? '');
    const directory = await mkdtemp(join(tmpdir(), 'seaweedfs-'));
    const server = new SeaweedFs(`http://${addresses[0]}`, directory, ports);
    try {
      await server.spawn(weed);
      await eventually('SeaweedFS to store an object', START_TIMEOUT_MS, async () => {
        await server.request('PUT', '').catch(() => undefined);
        await server.request('PUT', 'probe', Buffer.alloc(4096));
      });
      return server;
    } catch (error) {
      await server[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** A request for a key in the bucket. @throws Error unless it succeeds */
  async request(method: string, key: string, body?: Buffer): Promise<Buffer> {
    const path = key === '' || key.startsWith('?') ? key : `/${key}`;
    const response = await this.client.fetch(`${this.endpoint}/${this.bucket}${path}`, {
      method,
      signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS),
      ...(body && { body }),
    });
    const bytes = Buffer.from(await response.arrayBuffer());
    if (!response.ok) throw new Error(`${method} ${key}: ${response.status} ${bytes.toString()}`);
    return bytes;
  }

  /** The keys of the objects, or of the unfinished uploads, that begin with `prefix`. */
  async keys(prefix: string, of: 'objects' | 'uploads' = 'objects'): Promise<string[]> {
    const query = `?${of === 'objects' ? 'list-type=2' : 'uploads='}&prefix=${prefix}`;
    const xml = (await this.request('GET', query)).toString();
    return [...xml.matchAll(/<Key>([^<]*)<\/Key>/g)].map(([, key = '']) => key);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.groups.destroy();
    // The server also creates these sockets, at paths that cannot be configured.
    for (const [at, flag] of PORT_FLAGS.entries()) {
      const name = `seaweedfs-${flag.split('.')[0]}-grpc-${this.ports[at]}.sock`;
      await rm(join('/tmp', name), { force: true });
    }
    await rm(this.directory, { recursive: true, force: true, maxRetries: 5 });
  }

  private async spawn(weed: string): Promise<void> {
    const { directory } = this;
    const { accessKeyId: accessKey, secretAccessKey: secretKey } = this.credentials;
    const identity = { name: 'test', credentials: [{ accessKey, secretKey }], actions: ['Admin'] };
    const config = join(directory, 's3.json');
    await writeFile(config, JSON.stringify({ identities: [identity] }));
    const log = openSync(join(directory, 'log'), 'a');
    const flags = [
      `-dir=${directory}`,
      '-ip=127.0.0.1',
      '-ip.bind=127.0.0.1',
      ...PORT_FLAGS.map((flag, at) => `-${flag}=${this.ports[at]}`),
      '-master.telemetry=false',
      '-master.peers=none',
      '-master.volumeSizeLimitMB=256',
      '-volume.max=32',
      `-filer.localSocket=${join(directory, 'filer.sock')}`,
      '-s3',
      `-s3.config=${config}`,
      `-s3.localSocket=${join(directory, 's3.sock')}`,
      '-s3.port.iceberg=0',
    ];
    const env = { HOME: directory, TMPDIR: directory };
    const options = { cwd: directory, env, detached: true };
    this.groups.add(spawn(weed, ['server', ...flags], { ...options, stdio: ['ignore', log, log] }));
    closeSync(log);
  }
}
