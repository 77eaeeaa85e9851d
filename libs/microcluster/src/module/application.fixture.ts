/** A complete application on the embedded engine, for tests that span several providers. */
import { mkdtemp, rm } from 'node:fs/promises';
import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Module, type ModuleMetadata } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { freeAddress } from '@microcluster/dqlite/free-address';
import {
  MicroclusterAdapter,
  type MicroclusterAdapterOptions,
} from '../http/routing/microcluster-adapter.js';
import { silentLogger } from '../settings/settings.fixture.js';
import type { DaemonArgs } from './daemon-args.js';
import { MicroclusterModule } from './microcluster.module.js';

/** `earlierImports` precede `MicroclusterModule`, whereas `imports` follow it. */
type Metadata = ModuleMetadata & {
  readonly earlierImports?: NonNullable<ModuleMetadata['imports']>;
};

/** An uninitialized application. Its state directory is temporary, unless the test passes `stateDir`. */
export class TestApplication implements AsyncDisposable {
  private constructor(
    readonly app: NestFastifyApplication,
    readonly directory: string,
    private readonly isTemporary: boolean,
  ) {}

  /** Creates and starts an application. */
  static async start(
    args: Partial<DaemonArgs> = {},
    metadata: Metadata = {},
    configure?: (app: NestFastifyApplication) => void,
    http?: MicroclusterAdapterOptions,
  ): Promise<TestApplication> {
    const created = await TestApplication.create(args, metadata, http);
    try {
      configure?.(created.app);
      await created.app.init();
      return created;
    } catch (error) {
      await created.app.close().catch(() => undefined);
      await created.removeFiles();
      throw error;
    }
  }

  /** Creates an application. Start it with `app.init()`. */
  static async create(
    args: Partial<DaemonArgs> = {},
    { earlierImports = [], ...metadata }: Metadata = {},
    http?: MicroclusterAdapterOptions,
  ): Promise<TestApplication> {
    const isTemporary = args.stateDir === undefined;
    const directory = args.stateDir ?? (await mkdtemp(path.join(tmpdir(), 'application-')));
    @Module({
      ...metadata,
      imports: [
        ...earlierImports,
        MicroclusterModule.forRoot({
          stateDir: directory,
          version: '1.2.3',
          engine: 'sqlite',
          logger: silentLogger,
          heartbeatIntervalMs: 100,
          ...args,
        }),
        ...(metadata.imports ?? []),
      ],
    })
    class Application {}
    try {
      const app = await NestFactory.create<NestFastifyApplication>(
        Application,
        new MicroclusterAdapter(http),
        { logger: false, abortOnError: false },
      );
      return new TestApplication(app, directory, isTemporary);
    } catch (error) {
      if (isTemporary) await rm(directory, { recursive: true, force: true });
      throw error;
    }
  }

  get socketPath(): string {
    return path.join(this.directory, 'control.socket');
  }

  /**
   * Bootstraps a cluster with this application as the member `c1`.
   *
   * @returns its address
   */
  async bootstrap(): Promise<string> {
    const address = await freeAddress();
    const payload = { bootstrap: true, name: 'c1', address };
    const response = await this.app.inject({ method: 'POST', url: '/core/control', payload });
    if (response.statusCode !== 200) throw new Error(response.body);
    return address;
  }

  /** Sends a GET request over the control socket. */
  async get(url: string): Promise<{ readonly status: number | undefined; readonly body: string }> {
    const sent = request({ socketPath: this.socketPath, path: url }).end();
    const [response]: IncomingMessage[] = await once(sent, 'response');
    if (response === undefined) throw new Error('no response');
    let body = '';
    for await (const chunk of response.setEncoding('utf8')) body += String(chunk);
    return { status: response.statusCode, body };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.app.close();
    await this.removeFiles();
  }

  private async removeFiles(): Promise<void> {
    if (this.isTemporary) await rm(this.directory, { recursive: true, force: true });
  }
}
