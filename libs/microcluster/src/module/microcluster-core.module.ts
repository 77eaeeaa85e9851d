/** Owns the application's daemon. The module is global, so that its providers can be injected everywhere. */
import {
  Global,
  Inject,
  Module,
  type DynamicModule,
  type MiddlewareConsumer,
  type NestModule,
  type OnModuleInit,
  type Provider,
} from '@nestjs/common';
import {
  ApplicationConfig,
  DiscoveryModule,
  DiscoveryService,
  HttpAdapterHost,
  ModulesContainer,
} from '@nestjs/core';
import { ActiveProviders, RunsOnWitness } from '../cluster/hooks/active-providers.js';
import { LifecycleHookGate } from '../cluster/hooks/lifecycle-hook-gate.js';
import { NEST_COMPATIBILITY_CHECK } from '../compat/nest/compatibility-check.js';
import { installFallbackFilter } from '../compat/nest/exception-filters.js';
import { disableGateways, observeGatewayPaths } from '../compat/nest/gateways.js';
import {
  SHUTDOWN_HOOKS,
  STARTUP_HOOKS,
  startFirstAndStopLast,
  wrapHooks,
  type RunHook,
} from '../compat/nest/lifecycle-hooks.js';
import { CORE_ENDPOINTS } from '../core-api/core-endpoints.js';
import { EnvelopeExceptionFilter } from '../http/routing/envelope-exception-filter.js';
import { DAEMON_ARGS, type ParsedDaemonArgs } from '../settings/parse-daemon-args.js';
import { adapterOf } from './application-adapter.js';
import { AccessValidator } from './access-validator.js';
import { AdapterBinder } from './adapter-binder.js';
import { DaemonLifetime } from './daemon-lifetime.js';
import { ExtensionBinder } from './extension-binder.js';
import { ManagementBinder } from './management-binder.js';
import { DAEMON_PROVIDERS } from './providers/daemon.providers.js';

@Global()
@RunsOnWitness()
@Module({})
export class MicroclusterCoreModule implements NestModule, OnModuleInit {
  constructor(
    private readonly binder: AdapterBinder,
    private readonly access: AccessValidator,
    private readonly modules: ModulesContainer,
    private readonly hookGate: LifecycleHookGate,
    private readonly config: ApplicationConfig,
    private readonly filter: EnvelopeExceptionFilter,
    private readonly host: HttpAdapterHost,
    private readonly active: ActiveProviders,
    @Inject(DAEMON_ARGS) args: ParsedDaemonArgs,
    discovery: DiscoveryService,
  ) {
    startFirstAndStopLast(modules, MicroclusterCoreModule);
    if (args.witness) disableGateways(discovery);
    else observeGatewayPaths(discovery);
  }

  /** @param settings the providers of `DAEMON_ARGS`, and the modules that they need */
  static with(settings: {
    readonly imports: NonNullable<DynamicModule['imports']>;
    readonly providers: readonly Provider[];
  }): DynamicModule {
    return {
      module: MicroclusterCoreModule,
      imports: [DiscoveryModule, ...settings.imports],
      providers: [
        NEST_COMPATIBILITY_CHECK,
        ...settings.providers,
        ...DAEMON_PROVIDERS,
        ...CORE_ENDPOINTS,
        AdapterBinder,
        AccessValidator,
        ExtensionBinder,
        ManagementBinder,
        DaemonLifetime,
        EnvelopeExceptionFilter,
      ],
      exports: [...settings.providers, ...DAEMON_PROVIDERS],
    };
  }

  /**
   * Registers no middleware. This is the only method that Nest calls after the adapter is set and before it registers
   * routes.
   */
  configure(_consumer: MiddlewareConsumer): void {
    this.binder.bind();
    this.access.run(adapterOf(this.host));
    installFallbackFilter(this.config, this.modules, this.filter);
    adapterOf(this.host).onBeforeClose(() => {
      this.wrap(SHUTDOWN_HOOKS, (...hook) => this.hookGate.runShutdownHook(...hook));
    });
  }

  /** Runs before the hooks of all other modules, and after Nest has created the middleware. */
  onModuleInit(): void {
    this.wrap(STARTUP_HOOKS, (...hook) => this.hookGate.run(...hook));
    this.hookGate.begin();
  }

  private wrap(methods: readonly string[], run: RunHook): void {
    const isActive = this.active.filter();
    wrapHooks({ modules: this.modules, except: MicroclusterCoreModule, methods, isActive }, run);
  }
}
