/** The module that an application imports to become a member of a cluster. */
import {
  Module,
  type Abstract,
  type DynamicModule,
  type Provider,
  type Type,
} from '@nestjs/common';
import { checkDependencyVersions } from '../compat/dependency-versions.js';
import { ConfigurationError } from '../errors/expected-failure.js';
import { requireOptions, type AsyncModuleOptions } from '../extension-api/async-options.js';
import type { ServerArgs, ServerSettings, StaticDaemonArgs } from '../settings/daemon-settings.js';
import { parseFeature, type FeatureOptions } from '../settings/features.js';
import { loadDaemonArgs } from '../settings/load-daemon-args.js';
import { type ManagementOptions } from '../settings/management-settings.js';
import { OPTION_NAMES, parseDaemonArgs, DAEMON_ARGS } from '../settings/parse-daemon-args.js';
import {
  DAEMON_ARGS_ADJUSTMENT,
  DEFAULT_ADJUSTMENT,
  type DaemonArgsAdjustment,
} from './adjust-daemon-args.js';
import type { DaemonArgs, DynamicDaemonArgs } from './daemon-args.js';
import { MicroclusterFeatureModule } from './feature.module.js';
import { MicroclusterManagementModule } from './management.module.js';
import { MicroclusterCoreModule } from './microcluster-core.module.js';
import { provide } from './providers/provide.js';
import { pinTickObjectShape } from '../compat/node/next-tick-workaround.js';

/** A class that creates the options, for `useClass` and `useExisting`. */
export interface DaemonArgsFactory {
  createDaemonArgs(): DynamicDaemonArgs | Promise<DynamicDaemonArgs>;
}

/**
 * The options of `forRootAsync`. Servers, entities, migrations and API extensions are static; a factory creates the
 * rest.
 */
export interface DaemonArgsAsync
  extends StaticDaemonArgs, Pick<AsyncModuleOptions<unknown>, 'inject'> {
  readonly imports?: NonNullable<DynamicModule['imports']>;
  readonly useFactory?: (...args: never[]) => DynamicDaemonArgs | Promise<DynamicDaemonArgs>;
  readonly useClass?: Type<DaemonArgsFactory>;
  readonly useExisting?: string | symbol | Type<DaemonArgsFactory> | Abstract<DaemonArgsFactory>;
}

/**
 * Turns a Nest application into a member of a highly available cluster.
 *
 * @example
 * \@Module({
 *   imports: [MicroclusterModule.forRoot({ version: '1.0.0', entities: [Note], migrations: [CreateNotes] })],
 * })
 * export class AppModule {}
 */
@Module({})
export class MicroclusterModule {
  /**
   * Configures the daemon. Import it once, in the root module.
   *
   * @throws TypeError that lists every invalid option
   */
  static forRoot(args: DaemonArgs): DynamicModule {
    // The state directory, the formation and management settings, the backups' destinations and the environment come
    // from the operator. They are validated at startup, where an error is reported in one sentence, without a stack trace.
    const backups = { ...args.backups, s3: {} };
    parseDaemonArgs(
      {
        ...args,
        stateDir: args.stateDir === '' ? '' : '.',
        formation: {},
        management: {},
        backups,
      },
      {},
    );
    return MicroclusterModule.register(
      [],
      [
        DEFAULT_ADJUSTMENT,
        provide(DAEMON_ARGS, { adjust: DAEMON_ARGS_ADJUSTMENT }, async ({ adjust }) =>
          loadDaemonArgs(await adjust(args)),
        ),
      ],
    );
  }

  /** Like {@link forRoot}, but a factory creates the options when the application starts. */
  static forRootAsync(options: DaemonArgsAsync): DynamicModule {
    return MicroclusterModule.register(options.imports ?? [], providersOf(options));
  }

  /**
   * Gives a library its own tables, with their own version. They take part in rolling upgrades, joins and backups.
   *
   * @example
   * \@Module({ imports: [MicroclusterModule.forFeature({ name: 'audit', migrations: [createAuditLog] })] })
   * export class AuditModule {}
   * @throws TypeError that lists every invalid option
   */
  static forFeature(options: FeatureOptions): DynamicModule {
    return MicroclusterFeatureModule.with(parseFeature(options));
  }

  /**
   * Declares scopes, and supplies defaults for the management server's settings. An invalid option fails the startup.
   *
   * @example
   * MicroclusterModule.forManagement({ scopes: { 'volumes:read': { description: 'List volumes', preset: 'viewer' } } })
   */
  static forManagement(options: ManagementOptions): DynamicModule {
    return MicroclusterManagementModule.with(options);
  }

  /**
   * Like {@link forManagement}, but a factory creates the options when the application starts. Only one module of an
   * application can call it, and `ConsoleModule.forRootAsync()` does.
   */
  static forManagementAsync(options: AsyncModuleOptions<ManagementOptions>): DynamicModule {
    return MicroclusterManagementModule.withFactory(options);
  }

  private static register(
    imports: NonNullable<DynamicModule['imports']>,
    providers: readonly Provider[],
  ): DynamicModule {
    checkDependencyVersions();
    pinTickObjectShape();
    return {
      module: MicroclusterModule,
      imports: [MicroclusterCoreModule.with({ imports, providers })],
    };
  }
}

function providersOf(options: DaemonArgsAsync): Provider[] {
  const { entities, migrations, apiExtensions, servers } = options;
  const fixed: StaticDaemonArgs = {
    ...(entities === undefined ? {} : { entities }),
    ...(migrations === undefined ? {} : { migrations }),
    // Pass it on, so that the validation rejects it.
    ...('extensionsSchema' in options && { extensionsSchema: options.extensionsSchema }),
    ...(apiExtensions === undefined ? {} : { apiExtensions }),
    ...(servers === undefined ? {} : { servers }),
  };
  const misplaced = OPTION_NAMES.find((name) => Reflect.get(options, name) && !(name in fixed));
  if (misplaced !== undefined) {
    throw new ConfigurationError(
      `MicroclusterModule.forRootAsync would ignore the option ${misplaced}. Return it from the factory instead`,
    );
  }
  const { providers, inject, create } = factoryOf(options);
  const useFactory = async (adjust: DaemonArgsAdjustment, ...args: never[]) => {
    const dynamic = requireOptions(await create(...args), 'MicroclusterModule.forRootAsync()');
    const merged = mergeServers(fixed.servers ?? {}, dynamic.servers ?? {});
    return loadDaemonArgs(await adjust({ ...dynamic, ...fixed, servers: merged }));
  };
  return [
    DEFAULT_ADJUSTMENT,
    ...providers,
    { provide: DAEMON_ARGS, inject: [DAEMON_ARGS_ADJUSTMENT, ...inject], useFactory },
  ];
}

/** Reduces `useClass` and `useExisting` to a factory function with its dependencies. */
function factoryOf({ useFactory, inject, useClass, useExisting }: DaemonArgsAsync) {
  if (useFactory !== undefined) return { providers: [], inject: inject ?? [], create: useFactory };
  const factory = useExisting ?? useClass;
  if (factory === undefined) {
    throw new ConfigurationError(
      'MicroclusterModule.forRootAsync requires useFactory, useClass or useExisting',
    );
  }
  const create: NonNullable<DaemonArgsAsync['useFactory']> = (instance: DaemonArgsFactory) =>
    instance.createDaemonArgs();
  return { providers: useClass === undefined ? [] : [useClass], inject: [factory], create };
}

/**
 * Merges the factory's server settings into the statically declared servers. The factory's settings take precedence.
 *
 * @throws TypeError if the factory configures a server that is not declared statically
 */
function mergeServers(
  declared: Readonly<Record<string, ServerArgs>>,
  settings: Readonly<Record<string, ServerSettings>>,
): Record<string, ServerArgs> {
  const merged: Record<string, ServerArgs> = { ...declared };
  for (const [name, added] of Object.entries(settings)) {
    const server = declared[name];
    if (server === undefined) {
      throw new ConfigurationError(
        `The factory of MicroclusterModule.forRootAsync configures the server "${name}", which is not ` +
          'declared. Declare its name, flags and resources in the static servers option',
      );
    }
    merged[name] = { ...server, ...added };
  }
  return merged;
}
