/** Owns the daemon of an application; global, so that its parts can be injected everywhere. */
import {
  Global,
  Module,
  type DynamicModule,
  type MiddlewareConsumer,
  type NestModule,
  type OnModuleInit,
  type Provider,
} from '@nestjs/common';
import { DiscoveryModule, HttpAdapterHost, ModulesContainer } from '@nestjs/core';
import { StartHooks } from '../cluster/hooks/start-hooks.js';
import { SHUTDOWN_HOOKS, START_HOOKS, wrapHooks } from '../cluster/hooks/wrap-nest-hooks.js';
import { CORE_ENDPOINTS } from '../core-api/core-endpoints.js';
import { EnvelopeExceptionFilter } from '../http/routing/envelope-exception-filter.js';
import { adapterOf } from './application-adapter.js';
import { Attachment } from './attachment.js';
import { DaemonLifetime } from './daemon-lifetime.js';
import { LastFilter } from './last-filter.js';
import { DAEMON_PROVIDERS } from './providers/daemon.providers.js';

@Global()
@Module({})
export class MicroclusterCoreModule implements NestModule, OnModuleInit {
  constructor(
    private readonly attachment: Attachment,
    private readonly modules: ModulesContainer,
    private readonly startHooks: StartHooks,
    private readonly lastFilter: LastFilter,
    private readonly host: HttpAdapterHost,
  ) {
    // Nest starts the most distant module first and stops it last. Global modules tie at Number.MAX_VALUE, where the
    // order of imports would decide whether a queue consumer stops before the database closes.
    for (const module of modules.values()) {
      if (module.metatype === MicroclusterCoreModule) module.distance = Infinity;
    }
  }

  /** @param settings providers of `DAEMON_ARGS`, and what they need */
  static with(settings: {
    readonly imports: NonNullable<DynamicModule['imports']>;
    readonly providers: readonly Provider[];
  }): DynamicModule {
    return {
      module: MicroclusterCoreModule,
      imports: [DiscoveryModule, ...settings.imports],
      providers: [
        ...settings.providers,
        ...DAEMON_PROVIDERS,
        ...CORE_ENDPOINTS,
        Attachment,
        DaemonLifetime,
        EnvelopeExceptionFilter,
        LastFilter,
      ],
      exports: [...settings.providers, ...DAEMON_PROVIDERS],
    };
  }

  /** Registers no middleware: of all that Nest calls, this alone comes before the routes are registered. */
  configure(_consumer: MiddlewareConsumer): void {
    this.attachment.attach();
    this.lastFilter.place();
    adapterOf(this.host).onBeforeClose(() => {
      this.wrap(SHUTDOWN_HOOKS, (...hook) => this.startHooks.runShutdownHook(...hook));
    });
  }

  /** Runs before the hooks of all other modules, and after Nest has created the middleware. */
  onModuleInit(): void {
    this.wrap(START_HOOKS, (...hook) => this.startHooks.run(...hook));
    this.startHooks.begin();
  }

  private wrap(methods: readonly string[], run: Parameters<typeof wrapHooks>[1]): void {
    wrapHooks({ modules: this.modules, except: MicroclusterCoreModule, methods }, run);
  }
}
