/**
 * The daemon under test: a Nest application in this process, on real sockets, optionally with interfering global
 * settings.
 */
import { mkdtemp, readFile, readdir, rm, writeFile } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { Controller, Get, Module, type INestApplication } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { MicroclusterAdapter, MicroclusterModule, type HookContext } from '@microcluster/nest';
import { MicroclusterClient } from '@microcluster/nest/client';
import { stringify } from 'yaml';
import { generateKeyPair } from '../../libs/microcluster/src/state/certificates/generate.js';
import { freeAddresses } from '../support/addresses.js';
import { eventually } from '../support/eventually.js';
import { overSocket } from '../../scripts/demo/requests.mjs';
import type { ListenerLetter } from './catalog.js';
import { dialSocket, dialTls, exchange, KeptConnection, type Identity } from './raw-http.js';

const TIMEOUT_MS = 120_000;
const HOUR_MS = 3_600_000;

/** The sender of a request. */
export type Caller = 'socket' | 'member' | 'unknown' | 'anonymous' | 'expired' | 'wrong host';
/** The lifecycle state of the daemon. */
export type State = 'not initialised' | 'starting' | 'ready' | 'shutting down';
/** Applies global settings to the application. */
export type Configure = (app: INestApplication) => void;

/** Certificates of the callers; `member` and `expired` are in the trust store once the daemon is ready. */
export interface Callers {
  readonly member: Identity;
  readonly unknown: Identity;
  readonly expired: Identity;
}

/** Served by an additional server in every state. */
@Controller('1.0/extra')
class ExtraController {
  @Get()
  response(): string {
    return 'extra';
  }
}

export class Subject {
  readonly name = 'c1';
  readonly hostname = hostname();
  private openGate: () => void = () => undefined;
  private closed = true;
  private bootstrapped: Promise<void> = Promise.resolve();
  /** Idle connections, by listener and caller. */
  private readonly idle = new Map<string, KeptConnection[]>();

  private constructor(
    readonly directory: string,
    readonly preInitAddress: string,
    readonly address: string,
    readonly extraAddress: string,
    readonly callers: Callers,
  ) {}

  private app: INestApplication | undefined;

  static async create(
    options: { readonly configure?: Configure; readonly imports?: (new () => object)[] } = {},
  ): Promise<Subject> {
    const directory = await mkdtemp(join(tmpdir(), 'conformance-'));
    const [preInitAddress = '', address = '', extraAddress = ''] = await freeAddresses(3);
    const [member, unknown, expired] = await Promise.all([
      generateKeyPair({ commonName: 'c2' }),
      generateKeyPair({ commonName: 'c2' }),
      generateKeyPair({ commonName: 'c3', validDays: 3650, now: new Date('2010-01-01T00:00:00Z') }),
    ]);
    const callers = { member, unknown, expired };
    const subject = new Subject(directory, preInitAddress, address, extraAddress, callers);
    await subject.start(options);
    return subject;
  }

  get socketPath(): string {
    return join(this.directory, 'control.socket');
  }

  /** Advances the daemon to the next lifecycle state. */
  async reach(state: State): Promise<void> {
    switch (state) {
      case 'not initialised':
        return;
      case 'starting':
        await this.beginBootstrap();
        return;
      case 'ready':
        await this.completeBootstrap();
        return;
      case 'shutting down': {
        const response = await overSocket(this.socketPath, 'POST', '/core/control/shutdown');
        if (response.status !== 200) throw new Error(response.error);
      }
    }
  }

  /** Sends a raw request as `caller` to a listener, and returns the raw response. */
  async send(listener: ListenerLetter, caller: Caller, bytes: string): Promise<string> {
    return exchange(await this.dial(listener, caller), bytes);
  }

  /** Like {@link send}, but reuses connections. The request must not have `Connection: close`. */
  async sendAgain(
    listener: ListenerLetter,
    caller: Caller,
    bytes: string,
    options: { readonly isHead?: boolean } = {},
  ): Promise<string> {
    const key = `${listener} ${caller}`;
    const idle = this.idle.get(key) ?? [];
    this.idle.set(key, idle);
    for (;;) {
      const used = idle.pop();
      const connection = used ?? new KeptConnection(await this.dial(listener, caller));
      const response = await connection.exchange(bytes, options);
      if (connection.isOpen) idle.push(connection);
      else connection.close();
      if (response !== undefined) return response;
      // The server may have closed a reused connection before the request arrived. Retry on another one.
      if (used === undefined) throw new Error(`the peer closed the connection after ${bytes}`);
    }
  }

  /** Connects as `caller` to a listener. */
  private dial(listener: ListenerLetter, caller: Caller): Promise<Socket> {
    return listener === 'U'
      ? dialSocket(this.socketPath)
      : dialTls(this.hostFor(listener, 'member'), this.identityOf(caller));
  }

  /** The Host header that the caller sends. */
  hostFor(listener: ListenerLetter, caller: Caller): string {
    if (caller === 'wrong host') return '127.0.0.1:1';
    if (listener === 'U') return 'control.socket';
    if (listener === 'A') return this.extraAddress;
    return listener === 'N' ? this.address : this.preInitAddress;
  }

  identityOf(caller: Caller): Identity | undefined {
    switch (caller) {
      case 'member':
      case 'wrong host':
        return this.callers.member;
      case 'unknown':
        return this.callers.unknown;
      case 'expired':
        return this.callers.expired;
      case 'socket':
      case 'anonymous':
        return undefined;
    }
  }

  file(path: string): Promise<string> {
    return readFile(join(this.directory, path), 'utf8');
  }

  async close(): Promise<void> {
    for (const connection of [...this.idle.values()].flat()) connection.close();
    this.openGate();
    await this.bootstrapped.catch(() => undefined);
    await this.app?.close();
    await rm(this.directory, { recursive: true, force: true, maxRetries: 5 });
  }

  private async start({
    configure,
    imports = [],
  }: {
    readonly configure?: Configure;
    readonly imports?: (new () => object)[];
  }): Promise<void> {
    const gate = new Promise<void>((resolve) => {
      this.openGate = resolve;
    });
    const daemon = MicroclusterModule.forRoot({
      stateDir: this.directory,
      version: '1.2.3',
      preInitListenAddress: this.preInitAddress,
      heartbeatIntervalMs: HOUR_MS,
      engine: 'dqlite',
      apiExtensions: ['items'],
      servers: {
        extra: {
          serverConfig: { address: this.extraAddress },
          preInit: true,
          resources: [ExtraController],
        },
      },
      logger: silent,
      hooks: {
        preInit: async (_context: HookContext) => {
          this.closed = false;
          await gate;
        },
      },
    });
    class Root {}
    Module({ imports: [daemon, ...imports], controllers: [ExtraController] })(Root);
    this.app = await NestFactory.create(
      Root,
      new MicroclusterAdapter(configure ? { bodyLimit: 1 } : {}),
      { logger: false, abortOnError: false },
    );
    configure?.(this.app);
    await this.app.init();
  }

  private async beginBootstrap(): Promise<void> {
    const client = new MicroclusterClient({ socketPath: this.socketPath });
    // No timeout: the request stays open while the tests examine the starting daemon.
    this.bootstrapped = client.control(
      { bootstrap: true, name: this.name, address: this.address, join_token: '', config: {} },
      { timeoutMs: 0 },
    );
    this.bootstrapped.catch(() => undefined);
    await eventually('the hook preInit to run', TIMEOUT_MS, () => {
      if (this.closed) throw new Error('it has not started');
    });
  }

  private async completeBootstrap(): Promise<void> {
    this.openGate();
    await this.bootstrapped;
    // Health reports are cached for half a second, which is longer than a bootstrap can take.
    await eventually('the probes to succeed', TIMEOUT_MS, async () => {
      for (const probe of ['readyz', 'rolloutz', 'leaderz']) {
        const response = await overSocket(this.socketPath, 'GET', `/core/1.0/${probe}`);
        if (!isOk(response)) throw new Error(response.error);
      }
    });
    // A heartbeat round overwrites the trust store with the member table, so add the callers after it.
    const round = await overSocket(this.socketPath, 'POST', '/core/internal/heartbeat', {
      begin_round: true,
      leader_address: this.address,
      dqlite_roles: { [this.address]: 'voter' },
    });
    if (!isOk(round)) throw new Error(round.error);
    await this.trustCallers();
  }

  /**
   * Adds the member callers to the trust store if they are missing. Any operation that reconciles the trust store with
   * the member table, such as issuing a token, removes them.
   */
  async trustCallers(): Promise<void> {
    if (await this.areCallersTrusted()) return;
    await this.trust('c2', '127.0.0.1:2', this.callers.member.certificate);
    await this.trust('c3', '127.0.0.1:3', this.callers.expired.certificate);
    await eventually('the members that were added to be trusted', TIMEOUT_MS, async () => {
      const bytes = `GET /core/1.0/ready HTTP/1.1\r\nHost: ${this.address}\r\nConnection: close\r\n\r\n`;
      const response = await this.send('N', 'member', bytes);
      if (!response.startsWith('HTTP/1.1 200 ')) throw new Error(response);
    });
  }

  private async areCallersTrusted(): Promise<boolean> {
    const files = await readdir(join(this.directory, 'truststore'));
    return files.includes('c2.yaml') && files.includes('c3.yaml');
  }

  /** Writes a trust store file directly. The daemon watches the folder. */
  private async trust(name: string, address: string, certificate: string): Promise<void> {
    const file = join(this.directory, 'truststore', `${name}.yaml`);
    await writeFile(file, stringify({ name, address, certificate }));
  }
}

const silent = { log: () => undefined, warn: () => undefined, error: () => undefined };

function isOk(response: unknown): boolean {
  return (
    typeof response === 'object' &&
    response !== null &&
    'status' in response &&
    response.status === 200
  );
}
