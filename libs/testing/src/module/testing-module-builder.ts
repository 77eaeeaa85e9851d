/** Extends Nest's testing module builder for applications that import `MicroclusterModule`. */
import type { INestApplication, ModuleMetadata, NestApplicationOptions } from '@nestjs/common';
import { HttpAdapterHost, MetadataScanner } from '@nestjs/core';
import { DAEMON_ARGS_ADJUSTMENT, type DaemonArgsAdjustment } from '@microcluster/nest/testing-seam';
import { TestingModule, TestingModuleBuilder, type TestingModuleOptions } from '@nestjs/testing';
import type { FastifyAdapter, NestFastifyApplication } from '@nestjs/platform-fastify';
import type { AddressSource } from '../address-book.js';
import type { ConfigureApplication } from '../cluster/process/module-file.js';
import { replaceMethod } from '../compat/replace-method.js';
import { holdRealImmediates } from '../real-immediates.js';
import { adapterFor, hasDaemon } from './adapter-for.js';
import { BootstrapOnStart, type BootstrapRequest } from './bootstrap.js';

/** The builder's additions to Nest's options. */
export interface BuilderDeps {
  /** Prepares the environment of one compiled module. */
  readonly prepare: () => Promise<TestEnvironment>;
  /** Bootstraps a cluster instead of leaving the daemon uninitialized. */
  readonly bootstrap?: BootstrapRequest;
  /** The source of free addresses. */
  readonly addresses: AddressSource;
  readonly nest?: TestingModuleOptions;
  /** Called with an application before it is initialized. */
  readonly configure?: ConfigureApplication;
}

/** The environment that a compiled module runs in. */
export interface TestEnvironment {
  readonly adjustment: DaemonArgsAdjustment;
  /** Called when the module or its application closes, and if compilation fails. */
  readonly dispose: () => Promise<void>;
}

type CompileOptions = Parameters<TestingModuleBuilder['compile']>[0];

/**
 * Compiles a testing module whose daemon runs in an isolated environment. All overrides of Nest's builder work.
 * `createNestApplication()` creates an application with a `MicroclusterAdapter`.
 */
export class ClusterTestingModuleBuilder extends TestingModuleBuilder {
  private readonly prepare: BuilderDeps['prepare'];
  private readonly configure: ConfigureApplication | undefined;

  constructor(metadata: ModuleMetadata, deps: BuilderDeps) {
    super(new MetadataScanner(), withBootstrap(metadata, deps), deps.nest);
    this.prepare = deps.prepare;
    this.configure = deps.configure;
  }

  /** @throws any error from the application's providers, after cleaning up */
  override async compile(options?: CompileOptions): Promise<TestingModule> {
    const environment = await this.prepare();
    const releaseImmediates = holdRealImmediates();
    const dispose = () => environment.dispose().finally(releaseImmediates);
    this.overrideProvider(DAEMON_ARGS_ADJUSTMENT).useValue(environment.adjustment);
    try {
      const module = await super.compile(options);
      useMicroclusterAdapter(module, dispose, this.configure);
      startAsApplication(module);
      disposeAfter(module, 'TestingModule', dispose);
      return module;
    } catch (error) {
      await dispose();
      throw error;
    }
  }
}

function withBootstrap(
  metadata: ModuleMetadata,
  { bootstrap, addresses }: BuilderDeps,
): ModuleMetadata {
  if (bootstrap === undefined) return metadata;
  return {
    ...metadata,
    providers: [
      ...(metadata.providers ?? []),
      {
        provide: BootstrapOnStart,
        inject: [HttpAdapterHost],
        useFactory: (host: HttpAdapterHost) => new BootstrapOnStart(host, bootstrap, addresses),
      },
    ],
  };
}

/** Makes `createNestApplication()` use a `MicroclusterAdapter`. */
function useMicroclusterAdapter(
  module: TestingModule,
  dispose: () => Promise<void>,
  configure: ConfigureApplication | undefined,
): void {
  const create = replaceMethod(
    module,
    'TestingModule',
    'createNestApplication',
    createWithAdapter,
  ).bind(module);

  function createWithAdapter(
    first?: FastifyAdapter | NestApplicationOptions,
    second?: NestApplicationOptions,
  ): NestFastifyApplication {
    const [given, options] = isAdapter(first) ? [first, second] : [undefined, first];
    const app = create<NestFastifyApplication>(adapterFor(module, given), options);
    if (configure !== undefined) configureBeforeInit(app, configure);
    disposeAfter(app, 'NestApplication', dispose);
    return app;
  }
}

/** Makes `module.init()` create and initialize an application, because a daemon cannot start without its listeners. */
function startAsApplication(module: TestingModule): void {
  if (!hasDaemon(module)) return;
  let app: INestApplication | undefined;
  replaceMethod(module, 'TestingModule', 'init', async () => {
    app ??= module.createNestApplication();
    await app.init();
    return module;
  });
  const close = replaceMethod(module, 'TestingModule', 'close', async (): Promise<void> => {
    await (app ? app.close() : close.call(module));
  });
}

function isAdapter(value: object = {}): value is FastifyAdapter {
  return 'patch' in value;
}

function configureBeforeInit(app: NestFastifyApplication, configure: ConfigureApplication): void {
  let isConfigured = false;
  const init = replaceMethod(app, 'NestApplication', 'init', async (): Promise<unknown> => {
    if (!isConfigured) {
      isConfigured = true;
      await configure(app);
    }
    return init.call(app);
  });
}

function disposeAfter(
  closable: { close(signal?: string): Promise<void> },
  owner: string,
  dispose: () => Promise<void>,
): void {
  const close = replaceMethod(closable, owner, 'close', async (signal?: string): Promise<void> => {
    try {
      await close.call(closable, signal);
    } finally {
      await dispose();
    }
  });
}
